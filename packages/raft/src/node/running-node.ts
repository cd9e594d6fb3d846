import type { ConfChangeStep } from "../conf-change.ts";
import type { ConfState } from "../conf-state.ts";
import { decodeConfState } from "../conf-state.ts";
import { assertMessage } from "../core/message-check.ts";
import type { Application, Ready, SoftState } from "../core/ready.ts";
import type { Status } from "../core/status.ts";
import type { Entry, LogIndex, NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { Message, SnapshotMessage } from "../message.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { Identity } from "../stable-store.ts";
import type { Peer, TransportHandler } from "../transport.ts";
import { Applier } from "./applier.ts";
import { DivergenceMonitor } from "./divergence-monitor.ts";
import { Engine, type EngineParts } from "./engine.ts";
import { Inbox } from "./inbox.ts";
import { LeaderWaiters } from "./leader-waiters.ts";
import { LogWorker } from "./log-worker.ts";
import { MessageSender } from "./message-sender.ts";
import { ticksOf } from "./options.ts";
import { PendingChanges } from "./pending-changes.ts";
import type { Applied } from "./pending-proposals.ts";
import { PendingReads } from "./pending-reads.ts";
import { PendingTransfers } from "./pending-transfers.ts";
import { Proposer } from "./proposer.ts";
import { SnapshotWorker } from "./snapshot-worker.ts";
import type { Results, StateMachine } from "./state-machine.ts";
import { bestSuccessor } from "./successor.ts";
import { Ticker } from "./ticker.ts";

export interface RunningNodeParts<Result> extends EngineParts {
  readonly machine: StateMachine<Result>;
  /** The size of the commands that the state machine has applied since the last snapshot. */
  readonly appliedBytes: number;
  /** Called once, after the node has failed and stopped. */
  readonly onFailure: (error: RaftError) => void;
}

/**
 * The running part of a {@link RaftNode}: passes input to the core, and performs its output.
 *
 * All work is done in turns, at most one in each turn of the event loop. So everything that arrived since the last turn is
 * combined: one append for all proposals and messages, and one message to each peer. Messages are processed before the tick, so
 * that a node whose event loop was blocked first gets the leader's heartbeats, and does not start an election.
 */
export class RunningNode<Result> implements TransportHandler {
  readonly #engine: Engine;
  readonly #machine: StateMachine<Result>;
  readonly #ticker: Ticker;
  readonly #inbox: Inbox;
  readonly #sender: MessageSender;
  readonly #logWorker: LogWorker;
  readonly #applier: Applier<Result>;
  readonly #snapshots: SnapshotWorker<Result>;
  readonly #proposer: Proposer<Result>;
  readonly #reads: PendingReads;
  readonly #changes: PendingChanges;
  readonly #transfers: PendingTransfers;
  readonly #divergence: DivergenceMonitor;
  readonly #leaderWaiters = new LeaderWaiters();
  #role: SoftState | undefined;

  constructor({ machine, appliedBytes, onFailure, ...parts }: RunningNodeParts<Result>) {
    const { deps, metrics, options, snapshot } = parts;
    this.#engine = new Engine(parts, {
      turn: () => this.#turn(),
      failed: (error) => {
        this.stop(error);
        onFailure(error);
      },
    });
    const engine = this.#engine;
    this.#machine = machine;
    this.#ticker = new Ticker(deps.clock, options.tickMs, (delayMs) => {
      metrics.tickDelayMsMax = Math.max(metrics.tickDelayMsMax, delayMs);
      engine.wake();
    });
    this.#inbox = new Inbox(engine);
    this.#sender = new MessageSender(engine);
    this.#logWorker = new LogWorker(engine);
    this.#applier = new Applier(engine, machine, (application, results) =>
      this.#applied(application, results),
    );
    this.#snapshots = new SnapshotWorker(engine, machine, this.#applier, snapshot, appliedBytes);
    this.#proposer = new Proposer(engine);
    const electionTicks = ticksOf(options.electionTimeoutMs, options);
    this.#reads = new PendingReads(
      options.maxPendingReads,
      ticksOf(options.readTimeoutMs, options),
      electionTicks,
      engine,
    );
    const timeoutTicks = ticksOf(options.proposalTimeoutMs, options);
    this.#changes = new PendingChanges({ timeoutTicks, jointTicks: electionTicks });
    // The leader cancels a transfer after one election timeout. A second timeout allows for forwarding and for learning the
    // result.
    this.#transfers = new PendingTransfers(2 * electionTicks);
    this.#divergence = new DivergenceMonitor({
      engine,
      sender: this.#sender,
      taker: this.#snapshots.taker,
      onFenced: (error) => this.#reads.refuse(error),
    });
  }

  get identity(): Identity {
    return this.#engine.record.identity;
  }

  get address(): string | undefined {
    return this.#engine.addresses.own;
  }

  addressOf(id: NodeId): string | undefined {
    return this.#engine.addresses.of(id);
  }

  get status(): Status {
    return this.#engine.raw.status();
  }

  /** Starts the ticks. A single voter starts an election at once. */
  run(): void {
    const { raw } = this.#engine;
    this.#ticker.start();
    const { voters, votersOutgoing } = raw.conf.conf;
    if (voters.length === 1 && votersOutgoing.length === 0) {
      raw.campaign();
    }
    this.#engine.wake();
  }

  waitForLeader(signal: AbortSignal | undefined): Promise<NodeId> {
    const promise = this.#leaderWaiters.add(signal);
    this.#resolveLeaderWaiters();
    return promise;
  }

  propose(data: Uint8Array, signal: AbortSignal | undefined): Promise<Applied<Result>> {
    this.#divergence.assertNotFenced();
    const promise = this.#countOverload(() => this.#proposer.propose(data, signal));
    this.#engine.metrics.proposals++;
    this.#engine.wake();
    return promise;
  }

  read<Value>(query: () => Value | PromiseLike<Value>, signal: AbortSignal | undefined): Promise<Value> {
    this.#divergence.assertNotFenced();
    const promise = this.#countOverload(() => this.#reads.add(query, this.#engine.ticks, signal));
    this.#engine.metrics.reads++;
    this.#engine.wake();
    return promise;
  }

  change(steps: readonly ConfChangeStep[], signal: AbortSignal | undefined): Promise<ConfState> {
    const engine = this.#engine;
    // The steps are copied, because the change may be appended after this call has returned.
    const change = {
      steps: steps.map(({ kind, id, address }) => ({ kind, id, ...(address !== undefined && { address }) })),
      timestampMs: engine.deps.clock.now(),
    };
    engine.addresses.expect(steps);
    engine.wake();
    const requestId = engine.nextRequestId();
    if (engine.raw.status().role === "leader" || !engine.options.forwardProposals) {
      const position = engine.raw.requestConfChange(requestId, change);
      if (position !== undefined) {
        return this.#changes.place(position, engine.ticks, signal);
      }
    } else {
      engine.raw.forwardConfChange(requestId, change);
    }
    return this.#changes.forward(requestId, engine.raw.term, engine.ticks, signal);
  }

  transferLeadership(to: NodeId | undefined, signal: AbortSignal | undefined): Promise<void> {
    const { raw, ticks } = this.#engine;
    const target = to ?? this.#bestSuccessor();
    const { leaderId, role } = raw.status();
    if (role !== "leader" && leaderId === target) {
      return Promise.resolve();
    }
    raw.transferLeadership(target);
    this.#engine.wake();
    return this.#transfers.add(target, raw.term, ticks, signal);
  }

  snapshot(): Promise<SnapshotMeta> {
    this.#divergence.assertNotFenced();
    const promise = this.#snapshots.taker.request();
    this.#engine.wake();
    return promise;
  }

  // ── From the transport ────────────────────────────────────────────────────────────────────────────────────────

  receive(peer: Peer, messages: readonly Message[]): void {
    this.#inbox.receive(peer, messages);
  }

  receiveSnapshot(peer: Peer, message: SnapshotMessage, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#inbox.receiveSnapshot(peer, message, chunks);
  }

  unreachable(to: NodeId): void {
    if (!this.#engine.stopped) {
      this.#engine.raw.reportUnreachable(to);
    }
  }

  // ── Shutdown ──────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Stops the node: transfers the leadership if it leads, and rejects all pending calls.
   *
   * @param cause - the cause of the errors of pending calls
   */
  stop(cause: unknown): void {
    const engine = this.#engine;
    if (engine.stopped) {
      return;
    }
    engine.halt();
    this.#ticker.stop();
    this.#resign(cause);
    this.#sender.stop();
    engine.abort(cause);
    this.#proposer.end(cause);
    this.#reads.end(cause);
    this.#changes.end(cause);
    this.#transfers.end(cause);
    this.#leaderWaiters.end(cause);
    this.#snapshots.taker.end(cause);
  }

  #resign(cause: unknown): void {
    if (cause instanceof RaftError && cause.code === "RAFT_INVARIANT") {
      return;
    }
    const { raw } = this.#engine;
    raw.resign();
    this.#sender.send(raw.ready()?.messages ?? []);
  }

  /** Waits for running tasks. */
  settle(): Promise<void> {
    return this.#engine.settle();
  }

  // ── A turn of work ────────────────────────────────────────────────────────────────────────────────────────────

  #turn(): void {
    const engine = this.#engine;
    const { metrics, raw } = engine;
    if (engine.stopped) {
      return;
    }
    metrics.pumps++;
    engine.guard(() => {
      this.#inbox.drain((message) => this.#step(message));
      this.#proposer.flush();
      if (this.#reads.queued && raw.leaderId !== undefined) {
        this.#reads.ask(engine.ticks, (requestId) => raw.readIndex(requestId));
      }
      if (this.#ticker.take()) {
        this.#tick();
      }
      for (let ready = raw.ready(); ready !== undefined && !engine.stopped; ready = raw.ready()) {
        this.#handle(ready);
      }
      this.#apply();
      // A query must not run while the state machine applies entries.
      if (this.#reads.confirmedWaiting && !this.#machine.busy) {
        this.#reads.serve(raw.status().applied);
      }
      this.#snapshots.continue();
      this.#resolveLeaderWaiters();
    });
  }

  #step(message: Message): void {
    switch (message.type) {
      case "stateHash":
      case "diverged":
      case "snapshotRequest":
        assertMessage(message, this.identity.nodeId);
        this.#divergence.step(message);
        return;
      case "propose":
        this.#stepRequest({ ...message, proposals: this.#proposer.stamped(message.proposals) });
        return;
      case "proposeChange":
        this.#engine.addresses.expect(message.change.steps);
        this.#stepRequest(message);
        return;
      case "readIndex":
        this.#stepRequest(message);
        return;
      default:
        this.#engine.raw.step(message);
    }
  }

  #stepRequest(message: Message): void {
    this.#engine.raw.step(message);
    this.#sender.requested(message.from);
  }

  /** Continues to apply entries, unless a query is reading the state machine. Later queries wait for those entries. */
  #apply(): void {
    if (!this.#reads.running && !this.#engine.stopped) {
      this.#applier.continue();
    }
  }

  #tick(): void {
    const engine = this.#engine;
    engine.ticks++;
    engine.metrics.ticks++;
    this.#logWorker.assertInTime();
    engine.raw.tick();
    engine.addresses.record(engine.deps.clock.now());
    if (engine.ticks % ticksOf(engine.options.electionTimeoutMs / 2, engine.options) === 0) {
      this.#sender.send(engine.addresses.announcements());
    }
    this.#divergence.tick();
    this.#proposer.expire();
    this.#reads.expire(engine.ticks);
    this.#changes.expire(engine.ticks);
    this.#transfers.expire(engine.ticks);
    if (this.#reads.queued) {
      engine.wake();
    }
  }

  #handle(ready: Ready): void {
    if (ready.softState !== undefined) {
      this.#changeRole(ready.softState);
    }
    this.#sender.send(ready.messages);
    if (ready.append !== undefined) {
      this.#logWorker.append(ready.append);
    }
    if (ready.apply !== undefined) {
      this.#applier.take(ready.apply);
    }
    this.#apply();
    for (const fetch of ready.fetches) {
      this.#logWorker.fetch(fetch);
    }
    for (const { requestId, outcome, error } of ready.outcomes) {
      this.#proposer.answered(requestId, outcome);
      this.#changes.answered(requestId, outcome, error);
    }
    for (const { requestId, index } of ready.readStates) {
      this.#reads.confirmed(requestId, index);
    }
  }

  #changeRole(now: SoftState): void {
    const before = this.#role;
    this.#role = now;
    const { events } = this.#engine;
    if (before?.role !== now.role) {
      events.emit("roleChanged", { role: now.role, term: now.term });
    }
    if (before?.leaderId !== now.leaderId) {
      events.emit("leaderChanged", { leaderId: now.leaderId, term: now.term });
      // The old leader may never answer.
      this.#reads.retry();
      this.#engine.wake();
      if (now.leaderId !== undefined) {
        this.#transfers.elected(now.leaderId, now.term);
      }
    }
  }

  #applied(application: Application, results: Results<Result>): void {
    const { events, metrics } = this.#engine;
    if (application.snapshot === undefined) {
      metrics.appliedEntries += application.entries.length;
      application.entries.forEach((entry, at) => {
        this.#proposer.applied(entry, results[at]);
        if (entry.type === "config") {
          this.#appliedConf(entry, decodeConfState(entry.data));
        }
      });
      this.#changes.reached(application.entries.at(-1)!.term);
    } else {
      const { snapshot } = application;
      this.#engine.peers.skipTo(snapshot.confIndex);
      metrics.snapshotsInstalled++;
      this.#proposer.skipped(snapshot);
      this.#changes.skipped(snapshot);
      this.#changes.reached(snapshot.term);
      events.emit("snapshotInstalled", snapshot);
      events.emit("configChanged", { conf: snapshot.conf, index: snapshot.confIndex });
      this.#snapshots.installed(snapshot);
      this.#divergence.restored(snapshot);
    }
    this.#reads.serve(application.index);
    this.#snapshots.taker.applied(application);
  }

  #appliedConf(entry: Entry, conf: ConfState): void {
    const { events, peers, ticks } = this.#engine;
    const { index } = entry;
    this.#changes.applied(entry, conf, ticks);
    peers.follow({ conf, index }, (error) => this.#engine.fail(error));
    events.emit("configChanged", { conf, index });
  }

  /** Handles the hash of this node's state machine. */
  hashed(index: LogIndex, hash: string): void {
    this.#engine.input(() => this.#divergence.hashed(index, hash));
  }

  // ── Private ───────────────────────────────────────────────────────────────────────────────────────────────────

  #resolveLeaderWaiters(): void {
    const { raw } = this.#engine;
    if (this.#leaderWaiters.size > 0 && raw.leaderId !== undefined && raw.termCommitted) {
      this.#leaderWaiters.resolve(raw.leaderId);
    }
  }

  #bestSuccessor(): NodeId {
    const status = this.#engine.raw.status();
    const { leaderId, role } = status;
    if (role !== "leader") {
      throw new RaftError("RAFT_NOT_LEADER", "this node does not lead: name the new leader", { leaderId });
    }
    const best = bestSuccessor(status);
    if (best === undefined) {
      throw new RaftError("RAFT_TRANSFER_REFUSED", "no other voter answers: try again when one does");
    }
    return best;
  }

  #countOverload<Value>(work: () => Value): Value {
    try {
      return work();
    } catch (error) {
      if (error instanceof RaftError && error.code === "RAFT_OVERLOADED") {
        this.#engine.metrics.overloads++;
      }
      throw error;
    }
  }
}
