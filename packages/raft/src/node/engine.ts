import { decodeConfState } from "../conf-state.ts";
import { RawNode } from "../core/raw-node.ts";
import type { LogIndex, NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { LogState } from "../log-store.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { Timer } from "./clock.ts";
import type { Emitter, RaftNodeEvents } from "./events.ts";
import { KnownPeers } from "./known-peers.ts";
import type { RaftMetrics } from "./metrics.ts";
import { type RaftNodeOptions, ticksOf } from "./options.ts";
import { PeerAddresses } from "./peer-addresses.ts";
import type { RaftNodeDeps } from "./raft-node-deps.ts";
import type { StableRecord } from "./stable-record.ts";
import { TaskSet } from "./task-set.ts";

export interface EngineParts {
  readonly options: RaftNodeOptions;
  readonly deps: Omit<RaftNodeDeps<unknown>, "fsm">;
  readonly record: StableRecord;
  readonly events: Emitter<RaftNodeEvents>;
  readonly metrics: RaftMetrics;
  readonly log: LogState;
  readonly snapshot: SnapshotMeta | undefined;
  readonly address: string | undefined;
  /** The last entry that the state machine has. */
  readonly applied: LogIndex;
  /** The timestamp of the last command in the log. */
  readonly timestampMs: number;
}

export interface EngineHandler {
  /** Processes all pending work; called at most once a turn of the event loop. */
  turn(): void;
  /** Called once, when the node has failed. */
  failed(error: RaftError): void;
}

/**
 * Holds the core (`RawNode`) of a running node, and the state that the node's parts share. Each input schedules a
 * turn: one pass over all pending work in the next iteration of the event loop. A failure of any part fails the node, and
 * after that the core gets no more input.
 */
export class Engine {
  readonly options: RaftNodeOptions;
  readonly deps: EngineParts["deps"];
  readonly record: StableRecord;
  readonly peers: KnownPeers;
  readonly addresses: PeerAddresses;
  readonly events: Emitter<RaftNodeEvents>;
  readonly metrics: RaftMetrics;
  readonly raw: RawNode;
  /** Ticks since the start. */
  ticks = 0;
  readonly #handler: EngineHandler;
  readonly #abort = new AbortController();
  /** Running tasks, which have to end before the stores are closed. */
  readonly #tasks = new TaskSet((error) => this.fail(error));
  #turn: Timer | undefined;
  #stopped = false;
  /** Starts at a random number: answers to requests from before a restart may still arrive. */
  #lastRequestId: number;

  constructor({ log, snapshot, applied, timestampMs, ...parts }: EngineParts, handler: EngineHandler) {
    const { options, deps, record } = parts;
    this.options = options;
    this.deps = deps;
    this.record = record;
    this.peers = new KnownPeers(record);
    this.events = parts.events;
    this.metrics = parts.metrics;
    this.#handler = handler;
    this.#lastRequestId = Math.floor(deps.random.next() * 2 ** 52);
    this.raw = new RawNode(
      {
        ...options,
        id: record.identity.nodeId,
        random: deps.random,
        electionTicks: ticksOf(options.electionTimeoutMs, options),
        heartbeatTicks: ticksOf(options.heartbeatMs, options),
      },
      { log, snapshot, applied, timestampMs },
    );
    this.addresses = new PeerAddresses(record.identity.nodeId, parts.address, this.raw);
    if (snapshot !== undefined) {
      // The node may have stopped between storing a snapshot and installing it.
      this.peers.skipTo(snapshot.confIndex);
    }
    // A state machine on disk has these entries already, but the node may have stopped before it recorded their effect on its peers.
    for (const { index, data } of log.configs) {
      if (index > (snapshot?.index ?? 0) && index <= applied) {
        this.peers.follow({ conf: decodeConfState(data), index }, (error) => this.fail(error));
      }
    }
    if (record.state.fenced) {
      this.raw.rebuild();
    }
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  /** Aborted when the node stops. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Returns the timestamp for a command that this node appends as the leader. It is never before that of an earlier command. */
  timestampMs(): number {
    return Math.max(this.deps.clock.now(), this.raw.timestampMs);
  }

  /** An id for a request to the leader, unique among those of this node, also after a restart. */
  nextRequestId(): number {
    return ++this.#lastRequestId;
  }

  /** Schedules a turn of work. */
  wake(): void {
    if (this.#turn === undefined && !this.#stopped) {
      this.#turn = this.deps.clock.setImmediate(() => {
        this.#turn = undefined;
        this.#handler.turn();
      });
    }
  }

  /** Passes input to the core unless the node has stopped, and schedules a turn of work. */
  input(work: () => void): void {
    if (!this.#stopped) {
      this.guard(work);
      this.wake();
    }
  }

  /** Runs an asynchronous task; its failure fails the node. */
  run(work: () => Promise<void>): void {
    this.#tasks.run(work);
  }

  /** Runs a function now; its failure fails the node. */
  guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    if (!this.#stopped) {
      this.#handler.failed(RaftError.from(error));
    }
  }

  /** Reports an error that does not stop the node. */
  degrade(error: unknown, peer?: NodeId): void {
    if (!this.#stopped) {
      const event = { error: RaftError.from(error) };
      this.events.emit("degraded", peer === undefined ? event : { ...event, peer });
    }
  }

  /** Ends input to the core; running tasks continue. */
  halt(): void {
    this.#stopped = true;
    this.#turn?.cancel();
  }

  /** Aborts running tasks, after {@link halt}. */
  abort(cause: unknown): void {
    this.#abort.abort(cause);
  }

  /** Waits for running tasks. */
  async settle(): Promise<void> {
    await this.#tasks.settle();
    await this.record.settle();
  }
}
