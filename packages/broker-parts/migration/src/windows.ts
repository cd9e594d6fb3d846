import type { MetricStore, Partition } from "@mon/store";
import type { MigrationOrder, MigrationRecord } from "./record.ts";

/** A stretch of time, and how many partitions begin in it. */
export interface Window {
  readonly startMs: number;
  readonly partitions: number;
}

/** The partitions of a store by when they begin: listed again for each window, so that memory is bounded by one. */
export class Windows {
  readonly #windowMs: number;
  readonly #counts = new Map<number, number>();
  /** Partitions in all. */
  partitions = 0;

  private constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** Counts what a store has. O(partitions). */
  static async of(store: Pick<MetricStore, "partitions">, windowMs: number): Promise<Windows> {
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
   * Whether a window has been copied. Those that came into being after the beginning are written to both stores; one that
   * is newer than the newest copied is taken for one of them.
   */
  isBehind(startMs: number, { copiedWindowMs, order }: MigrationRecord): boolean {
    if (copiedWindowMs === undefined) return false;
    return order === "newest" ? startMs >= copiedWindowMs : startMs <= copiedWindowMs;
  }

  /** The partitions of one window, in order of time. */
  async of(store: Pick<MetricStore, "partitions">, startMs: number): Promise<readonly Partition[]> {
    const partitions: Partition[] = [];
    for await (const partition of store.partitions())
      if (this.#startOf(partition.blockStartMs) === startMs) partitions.push(partition);
    return partitions.sort((a, b) => a.blockStartMs - b.blockStartMs);
  }

  #startOf(blockStartMs: number): number {
    return Math.floor(blockStartMs / this.#windowMs) * this.#windowMs;
  }
}
