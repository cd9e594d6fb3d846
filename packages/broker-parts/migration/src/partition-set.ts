import type { Partition } from "@mon/store";

/** A bounded set of partitions. Beyond its limit, it only records that it has overflowed. */
export class PartitionSet {
  readonly #sizeMax: number;
  #partitions = new Map<string, Partition>();
  /** Whether there were more than could be kept. */
  isOverflown = false;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get size(): number {
    return this.#partitions.size;
  }

  add({ hostId, blockStartMs }: Partition): void {
    const key = keyOf(hostId, blockStartMs);
    if (this.#partitions.has(key)) return;
    if (this.#partitions.size >= this.#sizeMax) this.isOverflown = true;
    else this.#partitions.set(key, { hostId, blockStartMs });
  }

  /** Whether the set has a partition, or may have dropped it in an overflow. */
  mayHave({ hostId, blockStartMs }: Partition): boolean {
    return this.isOverflown || this.#partitions.has(keyOf(hostId, blockStartMs));
  }

  /** Takes all of them out. */
  takeAll(): readonly Partition[] {
    const all = [...this.#partitions.values()];
    this.#partitions = new Map();
    this.isOverflown = false;
    return all;
  }
}

function keyOf(hostId: string, blockStartMs: number): string {
  return `${hostId}/${blockStartMs}`;
}
