import { blockStart, type Fragment, type Partition } from "@mon/store";

/** Maximum partitions to remember. Further ones are left to the next round of repair. */
const partitionsMax = 100_000;

/**
 * Tracks partitions that were written with too few copies because other owners were down. The set is only in memory, so after a
 * restart the caller treats all open partitions as under-replicated.
 */
export class UnderReplicated {
  readonly #partitions = new Map<string, Partition>();

  get size(): number {
    return this.#partitions.size;
  }

  /** Remembers the partition of a fragment. */
  note({ hostId, timestampMs }: Pick<Fragment, "hostId" | "timestampMs">): void {
    this.add({ hostId, blockStartMs: blockStart(hostId, timestampMs) });
  }

  add(partition: Partition): void {
    if (this.#partitions.size < partitionsMax)
      this.#partitions.set(`${partition.hostId}/${partition.blockStartMs}`, partition);
  }

  /** Removes and returns the partitions that match. A write that arrives while they are being copied adds its partition again. */
  take(fits: (partition: Partition) => boolean): Partition[] {
    const taken: Partition[] = [];
    for (const [name, partition] of this.#partitions) {
      if (!fits(partition)) continue;
      this.#partitions.delete(name);
      taken.push(partition);
    }
    return taken;
  }
}
