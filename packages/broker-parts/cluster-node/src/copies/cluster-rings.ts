import { type ClusterCommand, ClusterRefusal, type ClusterState, emptyClusterState } from "@mon/cluster";
import { RaftError } from "@mon/raft";
import { ReplicationError, type Rings, RingView } from "@mon/replication";
import { type Logger, pause } from "@mon/runtime";

/** The cluster, as the source of the rings and the target of proposals. */
export interface RingSource {
  propose(command: ClusterCommand, options: { signal: AbortSignal }): Promise<ClusterState>;
  /** Reads the state linearizably. @throws {RaftError} while there is no majority */
  read(options: { signal: AbortSignal }): Promise<ClusterState>;
}

export interface ClusterRingsDeps {
  readonly cluster: RingSource;
  /** Called after a change, with the rings before it. */
  readonly changed: (before: Rings) => void;
  readonly logger: Logger;
  /** Aborted when the broker stops. */
  readonly stopped: AbortSignal;
}

/** How long the cluster may take to agree on a step, in milliseconds. */
const proposeTimeoutMs = 5_000;
/** How long to wait before the cluster is asked for its state again, in milliseconds. */
const catchUpDelayMs = 250;

/**
 * Keeps this broker's view of the hash rings up to date: the current one, and those from or to which data is moving. After a
 * start it reads them from the cluster, because the rings from before the restart may be long outdated.
 */
export class ClusterRings {
  readonly view: RingView = new RingView(emptyClusterState);
  readonly #deps: ClusterRingsDeps;
  readonly #current = Promise.withResolvers<void>();
  #isCurrent = false;

  constructor(deps: ClusterRingsDeps) {
    this.#deps = deps;
  }

  /** Whether the rings have been read from the cluster since the start. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Takes a new state of the cluster. */
  follow(state: ClusterState): void {
    const before = this.view.rings;
    this.view.follow(state);
    if (this.view.rings !== before) this.#deps.changed(before);
  }

  /** Resolves when {@link isCurrent} becomes true, or after `timeoutMs`. */
  async untilCurrent(timeoutMs: number): Promise<void> {
    if (this.#isCurrent) return;
    await Promise.race([this.#current.promise, pause(timeoutMs, this.#deps.stopped)]);
  }

  /** Asks the cluster until it answers, or the broker stops. */
  async catchUp(): Promise<void> {
    const { cluster, logger, stopped } = this.#deps;
    while (!this.#isCurrent && !stopped.aborted) {
      try {
        this.follow(await cluster.read({ signal: this.#timeout() }));
        this.#isCurrent = this.view.epoch > 0;
      } catch (error) {
        if (!(error instanceof RaftError || isAbort(error))) throw error;
        logger.debug({ err: error }, "the cluster's state cannot be read yet");
      }
      if (!this.#isCurrent) await pause(catchUpDelayMs, stopped);
    }
    if (this.#isCurrent) this.#current.resolve();
  }

  /** Proposes a step of a hand-over. @throws {ReplicationError} REPLICATION_NOT_COMMITTED if it failed, or the outcome is unknown */
  async propose(command: ClusterCommand): Promise<void> {
    try {
      this.follow(await this.#deps.cluster.propose(command, { signal: this.#timeout() }));
    } catch (cause) {
      if (!(cause instanceof RaftError || cause instanceof ClusterRefusal || isAbort(cause))) throw cause;
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new ReplicationError("REPLICATION_NOT_COMMITTED", reason, { cause });
    }
  }

  #timeout(): AbortSignal {
    return AbortSignal.any([this.#deps.stopped, AbortSignal.timeout(proposeTimeoutMs)]);
  }
}

function isAbort(error: unknown): boolean {
  return error instanceof Error && (error.name === "AbortError" || error.name === "TimeoutError");
}
