import { blockStart, type Fragment, type Partition } from "@mon/store";

/** Maximum partitions to remember. Beyond it the oldest is dropped, and is left to the next round of repair. */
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
    const name = `${partition.hostId}/${partition.blockStartMs}`;
    if (this.#partitions.has(name)) return;
    this.#partitions.set(name, partition);
    const [oldest] = this.#partitions.keys();
    if (this.#partitions.size > partitionsMax) this.#partitions.delete(oldest!);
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
