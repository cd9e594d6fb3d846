import type { Partition } from "@mon/store";
import type { PartitionLister } from "@mon/store/internal";
import type { MigrationOrder, MigrationRecord } from "./record.ts";

/** A time window, and the number of partitions that start in it. */
export interface Window {
  readonly startMs: number;
  readonly partitions: number;
}

/** Groups a store's partitions into time windows. They are listed again for each window, so that only one window's are in memory. */
export class Windows {
  readonly #windowMs: number;
  readonly #counts = new Map<number, number>();
  /** Partitions in all. */
  partitions = 0;

  private constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** Counts what a store has. O(partitions). */
  static async of(store: PartitionLister, windowMs: number): Promise<Windows> {
    const windows = new Windows(windowMs);
    for await (const { blockStartMs } of store.partitions()) {
      const startMs = windows.#startOf(blockStartMs);
      windows.#counts.set(startMs, (windows.#counts.get(startMs) ?? 0) + 1);
      windows.partitions++;
    }
    return windows;
  }

  inOrder(order: MigrationOrder): readonly Window[] {
    const sign = order === "newest" ? -1 : 1;
    return Array.from(this.#counts, ([startMs, partitions]) => ({ startMs, partitions })).sort(
      (a, b) => sign * (a.startMs - b.startMs),
    );
  }

  /**
   * Whether a window needs no copy because the saved progress is past it. In the order `newest`, this includes windows that were
   * created after the migration began, because their data was written to both stores.
   */
  isBehind(startMs: number, { copiedWindowMs, order }: MigrationRecord): boolean {
    if (copiedWindowMs === undefined) return false;
    return order === "newest" ? startMs >= copiedWindowMs : startMs <= copiedWindowMs;
  }

  /** The partitions of one window, in order of time. */
  async of(store: PartitionLister, startMs: number): Promise<readonly Partition[]> {
    const partitions: Partition[] = [];
    for await (const partition of store.partitions())
      if (this.#startOf(partition.blockStartMs) === startMs) partitions.push(partition);
    return partitions.sort((a, b) => a.blockStartMs - b.blockStartMs);
  }

  #startOf(blockStartMs: number): number {
    return Math.floor(blockStartMs / this.#windowMs) * this.#windowMs;
  }
}
