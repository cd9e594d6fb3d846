import { Code, ConnectError } from "@connectrpc/connect";
import { pause } from "@mon/runtime";
import { type Deletion, StoreError } from "@mon/store";
import type { Deleter, Maintenance, StatsReporter } from "@mon/store/internal";
import type { RemovalLog } from "./backups/removal-log.ts";
import type { QueueDrain } from "./queue/queue-drain.ts";

export interface StoreDeletesDeps {
  readonly store: Deleter & Maintenance & StatsReporter;
  readonly queue: Pick<QueueDrain, "holdsOlderThan">;
  readonly removals: RemovalLog;
  /** Whether a migration is running, or is waiting to resume. */
  readonly isMoving: () => boolean;
  /** Called after samples may have been deleted. */
  readonly contentChanged: () => void;
  /** Aborted when the broker begins to stop. */
  readonly draining: AbortSignal;
}

/** How long a delete waits for reports that were queued before it, and how often it polls the queue. */
const queueTimeoutMs = 45_000;
const queuePeriodMs = 50;

/** Deletes samples from a broker's store, including the checks before and the clean-up after. */
export class StoreDeletes {
  readonly #deps: StoreDeletesDeps;

  constructor(deps: StoreDeletesDeps) {
    this.#deps = deps;
  }

  /**
   * Checks that the store can delete now, and finishes converting its chunks to segments. This is done in advance because, in a
   * cluster, queries wait while a delete is applied.
   *
   * @throws {StoreError} STORE_UNAVAILABLE; ConnectError ABORTED during a migration
   */
  async prepare(): Promise<void> {
    const { store } = this.#deps;
    this.#assertNotMoving();
    const { segments, unavailable, flushFailure } = await store.stats();
    // A Redis that is out of memory refuses writes, but still deletes.
    if (segments === undefined) return;
    // On a full disk, packing does the flush that a delete needs. If that fails, the delete is refused before a cluster has agreed on it.
    if (segments.isConverting || (unavailable ?? flushFailure) !== undefined)
      await store.pack(Number.NEGATIVE_INFINITY);
  }

  /** Deletes samples, also those that wait in the queue. @throws as {@link prepare} */
  async delete(deletion: Deletion): Promise<void> {
    const { store, contentChanged } = this.#deps;
    await this.#awaitQueue();
    this.#assertNotMoving();
    await this.record(deletion, () => store.deleteSamples(deletion).finally(contentChanged));
  }

  /** Runs a delete, and records it for later backups. Replication uses this for the deletes that it applies itself. */
  record(deletion: Deletion, apply: () => Promise<void>): Promise<void> {
    return this.#deps.removals.record(deletion, apply);
  }

  /** Frees the space of deleted samples now, which the upkeep otherwise does within a minute. @throws {StoreError} */
  async freeSpace(): Promise<void> {
    const { store } = this.#deps;
    // Only segments have tombstones. No block has ended by the time 0, so nothing else is packed early.
    if ((await store.stats()).segments !== undefined) await store.pack(0);
  }

  /** Waits until the reports that are in the queue now are stored. They would otherwise bring deleted series back. */
  async #awaitQueue(): Promise<void> {
    const { queue, draining } = this.#deps;
    const beganMs = performance.now();
    for (;;) {
      const waitedMs = performance.now() - beganMs;
      // The queue's ages are rounded to whole milliseconds.
      if (!(await queue.holdsOlderThan(waitedMs - 1))) return;
      if (waitedMs > queueTimeoutMs || draining.aborted) {
        const reason = `nothing was deleted, because reports have waited in the queue for ${Math.round(waitedMs / 1_000)} s: try again when they are stored`;
        throw new StoreError("STORE_UNAVAILABLE", reason);
      }
      await pause(queuePeriodMs, draining);
    }
  }

  #assertNotMoving(): void {
    if (!this.#deps.isMoving()) return;
    throw new ConnectError(
      "samples cannot be deleted while the data moves to another store: wait for the migration, or cancel it",
      Code.Aborted,
    );
  }
}
