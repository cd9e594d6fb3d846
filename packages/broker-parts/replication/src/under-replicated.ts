import { blockStart, type Fragment, type Partition } from "@mon/store";

/** Partitions that are remembered. Beyond it the oldest is dropped, and waits for the next round of repair. */
const partitionsMax = 100_000;

/**
 * Partitions that were written in too few copies because other owners were away. They are kept in memory: after a start all open
 * partitions count as such.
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

  /** Takes out those that fit, so that what is written meanwhile is remembered again. */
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
