import type { Application } from "../core/ready.ts";
import { RaftError } from "../errors.ts";
import type { FsmSnapshot } from "../fsm.ts";
import type { SnapshotMeta, SnapshotPoint } from "../snapshot.ts";
import type { SnapshotStore } from "../snapshot-store.ts";
import { Deferred } from "./deferred.ts";
import type { SnapshotPolicy } from "./snapshot-policy.ts";

/** Takes snapshots of this node's state machine, one at a time. Each one serves all requests that arrived before it started. */
export class SnapshotTaker {
  readonly #snapshots: SnapshotStore;
  readonly #policy: SnapshotPolicy;
  readonly #signal: AbortSignal;
  #latest: SnapshotMeta | undefined;
  #waiters: Deferred<SnapshotMeta>[] = [];
  #busy = false;
  /** Set when the snapshot that is being written has to be dropped. */
  #abandoned: RaftError | undefined;

  /** @param signal - cancels a snapshot */
  constructor(
    snapshots: SnapshotStore,
    latest: SnapshotMeta | undefined,
    policy: SnapshotPolicy,
    signal: AbortSignal,
  ) {
    this.#snapshots = snapshots;
    this.#latest = latest;
    this.#policy = policy;
    this.#signal = signal;
  }

  /** Whether a request is pending, and no snapshot is being taken. */
  get wanted(): boolean {
    return this.#waiters.length > 0 && !this.#busy;
  }

  /** Whether a snapshot is being taken. */
  get busy(): boolean {
    return this.#busy;
  }

  /** Requests a snapshot. */
  request(): Promise<SnapshotMeta> {
    const deferred = new Deferred<SnapshotMeta>();
    this.#waiters.push(deferred);
    return deferred.promise;
  }

  /** Handles an installed snapshot from the leader. */
  installed(meta: SnapshotMeta): void {
    this.#latest = meta;
  }

  /** Requests a snapshot when one is due. */
  applied(application: Application): void {
    this.#policy.applied(application);
    const { index = 0, sizeBytes = 0 } = this.#latest ?? {};
    if (
      this.#policy.isDue(application.index - index, sizeBytes) &&
      !this.#busy &&
      this.#waiters.length === 0
    ) {
      this.request().catch(() => {
        // The caller of `take` reports the error, and later entries cause the next request.
      });
    }
  }

  /**
   * Takes a snapshot for all pending requests.
   *
   * @param point - the position of the state machine
   * @param capture - captures the state; called before the first `await`, so that no entry is applied in between
   * @returns the new snapshot; undefined when the last one is up to date
   */
  async take(point: SnapshotPoint, capture: () => Promise<FsmSnapshot>): Promise<SnapshotMeta | undefined> {
    const waiters = this.#waiters;
    this.#waiters = [];
    this.#busy = true;
    this.#abandoned = undefined;
    this.#policy.reset();
    try {
      const before = this.#latest;
      const meta =
        before !== undefined && before.index >= point.index
          ? before
          : await this.#write(point, await capture());
      for (const waiter of waiters) {
        waiter.resolve(meta);
      }
      return meta === before ? undefined : meta;
    } catch (error) {
      for (const waiter of waiters) {
        waiter.reject(error);
      }
      throw error;
    } finally {
      this.#busy = false;
    }
  }

  /** Rejects all requests because the node has stopped. */
  end(cause: unknown): void {
    this.#refuse(new RaftError("RAFT_STOPPED", "the node has stopped", { cause }));
  }

  /** Rejects all requests, and drops the snapshot that is being written. Later requests work again. */
  abandon(error: RaftError): void {
    this.#refuse(error);
    this.#abandoned = error;
  }

  #refuse(error: RaftError): void {
    for (const waiter of this.#waiters) {
      waiter.reject(error);
    }
    this.#waiters = [];
  }

  async #write(point: SnapshotPoint, capture: FsmSnapshot): Promise<SnapshotMeta> {
    try {
      const sink = await this.#snapshots.create(point);
      try {
        for await (const chunk of capture.chunks()) {
          this.#signal.throwIfAborted();
          await sink.write(chunk);
        }
        if (this.#abandoned !== undefined) {
          throw this.#abandoned;
        }
        const meta = await sink.commit();
        if (meta.index > (this.#latest?.index ?? 0)) {
          this.#latest = meta;
        }
        return meta;
      } catch (error) {
        await sink.abort();
        throw error;
      }
    } finally {
      capture.release?.();
    }
  }
}
