import { blockMs, type Fragment, type Partition } from "@mon/store";
import { cursorAt } from "./partition-cursor.ts";
import type { ReplicaStore } from "./replica-store.ts";
import type { Placement } from "./topology.ts";

/** No partition that starts before `beforeMs` is foreign under this ring. */
interface Checked {
  readonly placement: Placement;
  beforeMs: number;
}

/**
 * Finds the partitions that a broker holds and does not own. It visits the whole store once for each ring. Afterwards only a write can
 * add such a partition, so it visits only the time that such writes have touched.
 */
export class ForeignPartitions {
  readonly #nodeId: string;
  readonly #store: Pick<ReplicaStore, "partitions">;
  /** The result of the last search, and those of the running ones, which may have passed a partition before it was written. */
  #checked: Checked | undefined;
  readonly #running = new Set<Checked>();

  constructor(nodeId: string, store: Pick<ReplicaStore, "partitions">) {
    this.#nodeId = nodeId;
    this.#store = store;
  }

  /** Call this after every write to the store, also one that has failed. */
  noteWritten(written: readonly Pick<Fragment, "hostId" | "timestampMs">[]): void {
    for (const checked of [this.#checked, ...this.#running]) {
      if (checked === undefined) continue;
      for (const { hostId, timestampMs } of written) {
        if (
          timestampMs - blockMs < checked.beforeMs &&
          !checked.placement.owners(hostId, timestampMs).includes(this.#nodeId)
        )
          checked.beforeMs = timestampMs - blockMs;
      }
    }
  }

  /** Lists the foreign partitions that end after `keptFromMs`, in the order of `comparePartitions`. */
  async list(placement: Placement, keptFromMs: number): Promise<Partition[]> {
    const fromMs =
      this.#checked?.placement.epoch === placement.epoch ? this.#checked.beforeMs : Number.NEGATIVE_INFINITY;
    if (fromMs === Number.POSITIVE_INFINITY) return [];
    const checked = { placement, beforeMs: Number.POSITIVE_INFINITY };
    const foreign: Partition[] = [];
    this.#running.add(checked);
    try {
      for await (const partition of this.#store.partitions(cursorAt(fromMs))) {
        const { hostId, blockStartMs } = partition;
        if (
          blockStartMs + blockMs <= keptFromMs ||
          placement.owners(hostId, blockStartMs).includes(this.#nodeId)
        )
          continue;
        foreign.push(partition);
        checked.beforeMs = Math.min(checked.beforeMs, blockStartMs);
      }
    } finally {
      this.#running.delete(checked);
    }
    this.#checked = checked;
    return foreign;
  }
}
