import { assertCommand, assertSteps, typeName } from "../arguments.ts";
import type { ConfChangeStep } from "../conf-change.ts";
import type { ConfState } from "../conf-state.ts";
import { bootstrapBatch } from "../core/bootstrap.ts";
import { refusalReason } from "../core/confchange/changer.ts";
import type { Status } from "../core/status.ts";
import type { NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import { initialHardState } from "../hard-state.ts";
import type { LogBatch, LogState } from "../log-store.ts";
import { LogImage } from "../memory/log-image.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { StableState } from "../stable-store.ts";
import { untilCaughtUp } from "./catch-up.ts";
import type { Timer } from "./clock.ts";
import { commandAttempts } from "./command-attempts.ts";
import { checkConstructorArguments } from "./constructor-check.ts";
import { Emitter, type RaftNodeEvents } from "./events.ts";
import { createMetrics, type RaftMetrics } from "./metrics.ts";
import { type RaftNodeOptions, resolveRaftNodeOptions } from "./options.ts";
import type { Applied } from "./pending-proposals.ts";
import type { RaftNodeDeps } from "./raft-node-deps.ts";
import { RunningNode } from "./running-node.ts";
import { StableRecord } from "./stable-record.ts";
import { StateMachine } from "./state-machine.ts";
import { lastTimestampMs } from "./stored-commands.ts";

/** The identity and options of a {@link RaftNode}. */
export interface RaftNodeConfig extends Partial<RaftNodeOptions> {
  readonly id: NodeId;
  readonly clusterId: string;
  /**
   * Where peers reach this node, in the syntax of the transport. They learn it when this node connects, and the leader records it in
   * the membership. To move a member, start it with another address.
   */
  readonly address?: string | undefined;
  /**
   * The members of a new cluster, the same on each of them. Used only when the log is empty. Omit it for a node that joins an
   * existing cluster: it waits for the log from the leader.
   *
   * Set it only for a node that never ran. A node that lost its disk must not get it, because it would forget its votes.
   */
  readonly bootstrap?:
    | {
        readonly voters: readonly NodeId[];
        readonly learners?: readonly NodeId[];
        readonly addresses?: Readonly<Record<NodeId, string>>;
      }
    | undefined;
}

export type RaftNodeState = "idle" | "starting" | "running" | "stopping" | "stopped" | "failed";

/** Cancels the wait for a call; its effect may still happen. */
export interface CallOptions {
  readonly signal?: AbortSignal;
}

/** The options of adding a member. */
export interface AddOptions extends CallOptions {
  /** Where the transport reaches the node. The membership records it. */
  readonly address?: string;
}

/**
 * A member of a cluster: a `RawNode` with its log, its snapshots, its network and its state machine.
 *
 *     idle ──start──▶ starting ──▶ running ──stop──▶ stopping ──▶ stopped
 *                        │            │
 *                        └────────────┴── storage or state machine failed ──▶ failed
 *
 * A node runs once. After a failure create another one, with the same storage and a new state machine; {@link RaftSupervisor}
 * does that.
 */
export class RaftNode<Result = unknown> {
  readonly id: NodeId;
  readonly #config: RaftNodeConfig;
  readonly #options: RaftNodeOptions;
  readonly #deps: RaftNodeDeps<Result>;
  readonly #events: Emitter<RaftNodeEvents>;
  readonly #metrics: RaftMetrics = createMetrics();
  #state: RaftNodeState = "idle";
  #failure: RaftError | undefined;
  #running: RunningNode<Result> | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  /**
   * @throws {TypeError} when an option has the wrong type
   * @throws {RangeError} when a number is out of its range
   */
  constructor(config: RaftNodeConfig, deps: RaftNodeDeps<Result>) {
    checkConstructorArguments(config, deps);
    this.id = config.id;
    this.#config = config;
    this.#options = resolveRaftNodeOptions(config);
    this.#deps = deps;
    // An error of a listener must not interrupt the node's own work.
    this.#events = new Emitter((error) => {
      deps.clock.setImmediate(() => {
        throw error;
      });
    });
  }

  get state(): RaftNodeState {
    return this.#state;
  }

  /** The error that failed the node, if it failed. */
  get failure(): RaftError | undefined {
    return this.#failure;
  }

  /** Counts since the node was created; a copy. */
  get metrics(): Readonly<RaftMetrics> {
    return { ...this.#metrics };
  }

  /**
   * The current status. After a stop it is the last one, with the role of a follower and no leader.
   *
   * @throws {RaftError} RAFT_STOPPED before the node has started
   */
  status(): Status {
    if (this.#running === undefined || this.#state === "starting") {
      return this.#assertRunning().status;
    }
    const { status } = this.#running;
    return this.#state === "running"
      ? status
      : { ...status, role: "follower", leaderId: undefined, transferTarget: undefined, progress: [] };
  }

  /** Returns where a node is reached, as far as this one knows: from the membership, or from a connection of that node. */
  addressOf(id: NodeId): string | undefined {
    return this.#running?.addressOf(id);
  }

  /** Adds a listener. @returns a function that removes it */
  on<Name extends keyof RaftNodeEvents>(
    name: Name,
    listener: (event: RaftNodeEvents[Name]) => void,
  ): () => void {
    return this.#events.on(name, listener);
  }

  /**
   * Opens the storage, brings the state machine up to the newest snapshot, and joins the cluster. Resolves when the node can
   * receive messages; there may be no leader yet (see {@link waitForLeader}).
   *
   * @throws {RaftError} RAFT_LOG_CORRUPT, RAFT_SNAPSHOT_CORRUPT or RAFT_SNAPSHOT_MISSING when storage is damaged;
   *   RAFT_WRONG_NODE or RAFT_WRONG_CLUSTER when it belongs to another node or cluster; RAFT_STORAGE_LOCKED when another
   *   process has it; RAFT_STOPPED when the node was started before
   */
  start(): Promise<void> {
    if (this.#state !== "idle") {
      return Promise.reject(
        new RaftError("RAFT_STOPPED", `the node cannot be started again: it is ${this.#state}`),
      );
    }
    this.#state = "starting";
    this.#starting = this.#open();
    return this.#starting;
  }

  /**
   * Transfers the leadership if it leads, rejects pending calls, and closes the storage. Idempotent, and safe before `start`.
   * Pending proposals are rejected with RAFT_OUTCOME_UNKNOWN.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * Waits until this node knows a leader that has committed an entry of its term, and so accepts all requests. The leader may
   * change again at any time. There is no timeout: pass a signal such as `AbortSignal.timeout(5000)`.
   *
   * @returns the id of the leader, which may be this node
   * @throws {RaftError} RAFT_STOPPED when the node is not running, or stops meanwhile
   */
  async waitForLeader(options: CallOptions = {}): Promise<NodeId> {
    return await this.#assertRunning().waitForLeader(this.#signalOf(options));
  }

  /**
   * Appends a command, and waits until a quorum has committed it and this node has applied it.
   *
   * @param data - do not change it after the call
   * @returns its position in the log, and the result of the state machine
   * @throws {RaftError} RAFT_NOT_LEADER, RAFT_OVERLOADED, RAFT_PROPOSAL_TOO_LARGE, RAFT_TRANSFER_IN_PROGRESS,
   *   RAFT_FENCED and RAFT_STOPPED: nothing happened. RAFT_PROPOSAL_LOST: it will never be applied. RAFT_OUTCOME_UNKNOWN: it may
   *   have been applied, or may still be
   * @throws {TypeError} when `data` is not a `Uint8Array`
   */
  async propose(data: Uint8Array, options: CallOptions = {}): Promise<Applied<Result>> {
    assertCommand(data);
    const attempts = commandAttempts.get(data);
    attempts?.started();
    try {
      return await this.#assertRunning().propose(data, this.#signalOf(options));
    } catch (error) {
      attempts?.failed(error);
      throw error;
    }
  }

  /**
   * Runs a linearizable query on this node's state machine: after it has applied everything that was committed in the cluster
   * when `read` was called. Works on any member.
   *
   * @param query - must not change the state machine. If it returns a promise, this node applies no entries until that is settled, for
   *   at most `readTimeoutMs`. So it must not wait for a proposal or another read
   * @throws {RaftError} RAFT_TIMEOUT when no leader confirmed in time; RAFT_FENCED when this member's state machine
   *   has diverged; RAFT_OVERLOADED; RAFT_STOPPED. Safe to repeat
   */
  async read<Value>(query: () => Value | PromiseLike<Value>, options: CallOptions = {}): Promise<Value> {
    if (typeof query !== "function") {
      throw new TypeError(`expected query to be a function, got ${typeName(query)}`);
    }
    return await this.#assertRunning().read(query, this.#signalOf(options));
  }

  /**
   * Transfers the leadership, also from another node.
   *
   * @param to - the new leader. Default: the voter with the longest log; required when this node does not lead
   * @throws {RaftError} RAFT_TRANSFER_REFUSED, RAFT_TRANSFER_IN_PROGRESS or RAFT_NOT_LEADER at once;
   *   RAFT_TRANSFER_FAILED when the target is not elected in time
   */
  async transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<void> {
    await this.#assertRunning().transferLeadership(to, this.#signalOf(options));
  }

  /**
   * Changes the membership, for any number of nodes at once. Resolves when the new membership is committed.
   *
   * The leader first sends heartbeats to the voters of the new membership, and refuses the change unless a majority of them
   * responds within two election timeouts.
   *
   * Each new voter then needs the whole log. If that takes longer than an election timeout, the call resolves with the
   * committed joint membership, which ends by itself. Until then the voters in `votersOutgoing` still count: keep them running
   * until `configChanged` reports a membership without them. A joint membership can be changed again, for example to remove a
   * voter that does not start.
   *
   * @throws {RaftError} RAFT_CHANGE_REFUSED, RAFT_CHANGE_IN_PROGRESS, RAFT_NOT_LEADER and RAFT_TRANSFER_IN_PROGRESS:
   *   nothing happened. RAFT_PROPOSAL_LOST and RAFT_OUTCOME_UNKNOWN as for {@link propose}
   */
  async changeMembership(steps: readonly ConfChangeStep[], options: CallOptions = {}): Promise<ConfState> {
    assertSteps(steps);
    try {
      return await this.#assertRunning().change(steps, this.#signalOf(options));
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== "RAFT_CHANGE_REFUSED" || error.reason) throw error;
      // The leader's response to a forwarded change has only the code.
      const conf = await this.#confirmedConf(options);
      throw new RaftError(error.code, error.message, { reason: conf && refusalReason(conf, steps) });
    }
  }

  /** Reads the membership linearizably, because this node's copy may be outdated. Returns undefined if the read fails. */
  #confirmedConf(options: CallOptions | undefined): Promise<ConfState | undefined> {
    return this.read(() => this.status().committedConf, options).catch(() => undefined);
  }

  /**
   * Adds a voter. Start the node first: if the majority needs it and it does not respond, the change is refused. If it has to catch up on
   * a long log, add it as a learner, and {@link promote} it later.
   */
  addVoter(id: NodeId, options?: AddOptions): Promise<ConfState> {
    return this.#add("addVoter", id, options);
  }

  /** Adds a member that gets the log, but does not vote. */
  addLearner(id: NodeId, options?: AddOptions): Promise<ConfState> {
    return this.#add("addLearner", id, options);
  }

  #add(kind: ConfChangeStep["kind"], id: NodeId, options: AddOptions | undefined): Promise<ConfState> {
    const address = options?.address;
    return this.changeMembership([{ kind, id, ...(address !== undefined && { address }) }], options);
  }

  /**
   * Makes a learner a voter, once it has applied every entry that was committed before the call. Call it on the leader.
   *
   * @throws {RaftError} RAFT_NOT_LEADER; RAFT_CHANGE_REFUSED when it is not a learner in the membership that this node knows, or
   *   has not caught up within `proposalTimeoutMs`
   */
  async promote(id: NodeId, options: CallOptions = {}): Promise<ConfState> {
    const { learners, voters } = this.status().conf;
    if (voters.includes(id)) {
      const reason = (await this.#confirmedConf(options))?.voters.includes(id) ? "unchanged" : undefined;
      throw new RaftError("RAFT_CHANGE_REFUSED", `${id} is not a learner: it is already a voter`, { reason });
    }
    if (!learners.includes(id)) {
      throw new RaftError("RAFT_CHANGE_REFUSED", `${id} is not a learner: add it as one first`, {
        reason: "invalid",
      });
    }
    await untilCaughtUp(id, {
      ...this.#options,
      status: () => {
        this.#assertRunning();
        return this.status();
      },
      clock: this.#deps.clock,
      signal: this.#signalOf(options),
    });
    return await this.changeMembership([{ kind: "addVoter", id }], options);
  }

  /** Removes a member. A removed leader transfers its leadership. */
  remove(id: NodeId, options?: CallOptions): Promise<ConfState> {
    return this.changeMembership([{ kind: "remove", id }], options);
  }

  /**
   * Takes a snapshot of the current state machine, and compacts the log.
   *
   * @throws {RaftError} RAFT_FENCED, RAFT_STORAGE_FAILED, RAFT_FSM_FAILED, RAFT_STOPPED
   */
  async snapshot(): Promise<SnapshotMeta> {
    return await this.#assertRunning().snapshot();
  }

  /** Returns the signal of a call. @throws {TypeError} if a timeout or signal was passed in a form that would have no effect */
  #signalOf(options: CallOptions): AbortSignal | undefined {
    const { signal } = options;
    if (signal && typeof signal.addEventListener !== "function") {
      throw new TypeError(`expected signal to be an AbortSignal, got ${typeName(signal)}`);
    }
    if (signal) return signal;
    if (
      typeof options !== "object" ||
      "aborted" in options ||
      "timeoutMs" in options ||
      "timeout" in options
    ) {
      throw new TypeError(
        "a call of RaftNode takes its timeout as a signal: pass { signal }, such as { signal: AbortSignal.timeout(ms) }",
      );
    }
    return undefined;
  }

  #assertRunning(): RunningNode<Result> {
    if (this.#state !== "running" || this.#running === undefined) {
      const options = this.#failure === undefined ? {} : { cause: this.#failure };
      throw new RaftError("RAFT_STOPPED", `the node is not running: it is ${this.#state}`, options);
    }
    return this.#running;
  }

  async #open(): Promise<void> {
    try {
      const running = await this.#load();
      await this.#deps.transport.start(running);
      if (this.#failure !== undefined) {
        throw this.#failure;
      }
      // `stop` may have been called meanwhile.
      if (this.#state === "starting") {
        this.#state = "running";
        running.run();
      }
    } catch (error) {
      this.#failure = RaftError.from(error);
      this.#state = "failed";
      await this.#close(true);
      throw error;
    }
  }

  async #load(): Promise<RunningNode<Result>> {
    const { fsm, log, snapshots, stable } = this.#deps;
    const found = await log.open();
    const snapshot = await snapshots.latest();
    const identified = await this.#identify(found);
    let running: RunningNode<Result> | undefined;
    const machine = new StateMachine(fsm, snapshots, this.#options.hashEveryEntries, (index, hash) =>
      running?.hashed(index, hash),
    );
    running = new RunningNode({
      ...(await machine.resume(log, identified.log.lastIndex, snapshot)),
      timestampMs: await lastTimestampMs(log, identified.log),
      address: this.#config.address,
      options: this.#options,
      deps: this.#deps,
      record: new StableRecord(stable, identified.stable),
      machine,
      events: this.#events,
      metrics: this.#metrics,
      log: identified.log,
      snapshot,
      onFailure: (error) => this.#fail(error),
    });
    this.#running = running;
    return running;
  }

  /**
   * Loads the identity of this node, or creates one for empty storage.
   *
   * The log is written before the identity. So an identity without a log means that the log was lost, and with it the votes; such
   * a node must not take part.
   */
  async #identify(found: LogState): Promise<{ readonly stable: StableState; readonly log: LogState }> {
    const { log, random, stable } = this.#deps;
    const { id: nodeId, clusterId, bootstrap } = this.#config;
    const known = await stable.load();
    if (known !== undefined) {
      const { identity } = known;
      if (identity.nodeId !== nodeId) {
        throw new RaftError(
          "RAFT_WRONG_NODE",
          `the storage belongs to node ${identity.nodeId}, and this node is ${nodeId}`,
        );
      }
      if (identity.clusterId !== clusterId) {
        throw new RaftError(
          "RAFT_WRONG_CLUSTER",
          `the storage belongs to cluster ${identity.clusterId}, and this node to ${clusterId}`,
        );
      }
      if (found.hardState === undefined) {
        throw new RaftError(
          "RAFT_LOG_CORRUPT",
          "the log of this node is missing, and with it its votes: remove the node from the cluster, and add it again with empty storage",
        );
      }
      return { stable: known, log: found };
    }
    if ((found.hardState?.term ?? 0) > 1 || found.hardState?.votedFor !== undefined || found.lastIndex > 1) {
      throw new RaftError(
        "RAFT_LOG_CORRUPT",
        "the identity that belongs to this log is missing: restore it, or remove the node and add it again with empty storage",
      );
    }
    let state = found;
    if (found.hardState === undefined) {
      const batch: LogBatch =
        bootstrap === undefined
          ? { hardState: initialHardState, reset: undefined, entries: [] }
          : bootstrapBatch(bootstrap.voters, bootstrap.learners, bootstrap.addresses);
      await log.append(batch);
      const image = new LogImage();
      image.append(batch);
      state = image.state();
    }
    const incarnation = 1 + Math.floor(random.next() * (2 ** 48 - 1));
    const created: StableState = { identity: { nodeId, clusterId, incarnation }, peers: {} };
    await stable.save(created);
    return { stable: created, log: state };
  }

  async #stop(): Promise<void> {
    if (this.#state === "idle") {
      this.#state = "stopped";
      return;
    }
    if (this.#state === "failed") {
      return;
    }
    const wasStarting = this.#state === "starting";
    this.#state = "stopping";
    if (wasStarting) {
      // The caller of `start` gets its error.
      await this.#starting?.catch(() => undefined);
    }
    this.#running?.stop(new RaftError("RAFT_STOPPED", "the node was stopped"));
    await this.#close(true);
    this.#state = "stopped";
  }

  #fail(error: RaftError): void {
    this.#failure = error;
    this.#state = "failed";
    // A hung disk may never respond, so closing is not awaited. The storage lock keeps the next node out until it has
    // closed.
    this.#stopping ??= this.#close(error.code !== "RAFT_STORAGE_HUNG");
    this.#stopping.catch(() => undefined);
    this.#events.emit("failed", { error });
  }

  /** Waits for running tasks, with the timeout of an append in case the disk hangs. */
  async #settle(): Promise<void> {
    const { clock } = this.#deps;
    let timer: Timer | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = clock.setTimeout(resolve, this.#options.appendTimeoutMs);
    });
    await Promise.race([this.#running?.settle(), timeout]);
    timer?.cancel();
  }

  /** Closes everything in reverse order, and throws the errors at the end. */
  async #close(wait: boolean): Promise<void> {
    const { log, snapshots, stable, transport } = this.#deps;
    const errors: unknown[] = [];
    const attempt = async (work: () => Promise<void>): Promise<void> => {
      try {
        await work();
      } catch (error) {
        errors.push(error);
      }
    };
    await attempt(() => transport.stop());
    if (wait) {
      await attempt(async () => await this.#settle());
    }
    const closing = Promise.all([
      attempt(() => snapshots.close()),
      attempt(() => stable.close()),
      attempt(() => log.close()),
    ]);
    if (wait) {
      await closing;
    }
    if (errors.length > 0) {
      throw new AggregateError(errors, "could not close all of the storage and the transport");
    }
  }
}
