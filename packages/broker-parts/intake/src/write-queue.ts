/** An item that waits for a flush. */
export interface PendingWrite<Item, Result> {
  readonly item: Item;
  /** Its approximate size. */
  readonly bytes: number;
  /** Called once, with the item's result. */
  landed(result: Result): void;
}

/** Writes that were added together. */
interface Group<Write> {
  readonly writes: readonly Write[];
  readonly sinceMs: number;
  /** Number of writes that have been dequeued. */
  taken: number;
}

/**
 * A FIFO queue of writes that wait for a flush. The writes stay in the arrays that they were added in. A single long array would
 * leave an old copy behind each time it grows, and those copies would keep their writes from being garbage-collected.
 */
export class WriteQueue<Write extends { readonly bytes: number }> {
  #groups: Group<Write>[] = [];
  #length = 0;
  #bytes = 0;

  get length(): number {
    return this.#length;
  }

  /** Size of all items that wait. */
  get bytes(): number {
    return this.#bytes;
  }

  /** When the first write was added; undefined when the queue is empty. */
  get firstSinceMs(): number | undefined {
    return this.#groups[0]?.sinceMs;
  }

  add(writes: readonly Write[], nowMs: number): void {
    if (writes.length === 0) return;
    this.#groups.push({ writes, sinceMs: nowMs, taken: 0 });
    this.#length += writes.length;
    for (const { bytes } of writes) this.#bytes += bytes;
  }

  /** Dequeues as many writes as both limits allow, but at least one unless the queue is empty. */
  take(writesMax: number, bytesMax: number): Write[] {
    const taken: Write[] = [];
    let bytes = 0;
    let emptied = 0;
    while (emptied < this.#groups.length && taken.length < writesMax) {
      const group = this.#groups[emptied]!;
      const write = group.writes[group.taken]!;
      if (taken.length > 0 && bytes + write.bytes > bytesMax) break;
      bytes += write.bytes;
      taken.push(write);
      if (++group.taken === group.writes.length) emptied++;
    }
    this.#groups.splice(0, emptied);
    this.#length -= taken.length;
    this.#bytes -= bytes;
    return taken;
  }
}
