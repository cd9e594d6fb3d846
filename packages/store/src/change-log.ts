import type { Fragment } from "./fragment/fragment.ts";

/** Changes are tracked in time buckets (stretches) of this length, in milliseconds. */
export const stretchMs = 300_000;
/** The maximum number of buckets, which cover 57 days. Above it, everything counts as changed. */
export const stretchesMax = 16_384;
/** The precision and the number of the lower bounds. With samples that arrive on time, they cover the last hour. */
const bounds = { ms: 10_000, countMax: 360 } as const;

/**
 * Tracks which time ranges of a store have changed, so that cached query results can be invalidated. Each change has a sequence
 * number.
 */
export class ChangeLog {
  /** The number of the last change. */
  last = 0;
  /** The number of the last change that may have affected all samples. */
  #lastOfAll = 0;
  readonly #lastOfStretch = new Map<number, number>();
  /**
   * Ascending in both fields. No change after that of the previous entry has touched a sample before `startMs`. This keeps the steps at
   * the start of the current bucket valid while new samples arrive.
   */
  readonly #lowerBounds: { change: number; readonly startMs: number }[] = [];

  /** Records that samples were added or removed. Call it after reads can see the change, and before it is acknowledged. */
  note(samples: Iterable<Pick<Fragment, "timestampMs" | "columns">>): void {
    const change = ++this.last;
    let noted = Number.NaN;
    let firstMs = Number.POSITIVE_INFINITY;
    const noteAt = (timestampMs: number): void => {
      if (timestampMs < firstMs) firstMs = timestampMs;
      const stretch = Math.floor(timestampMs / stretchMs);
      if (stretch !== noted) this.#lastOfStretch.set(stretch, change);
      noted = stretch;
    };
    for (const { timestampMs, columns } of samples) {
      if (columns === undefined) noteAt(timestampMs);
      else columns.timestampsMs.forEach(noteAt);
    }
    if (this.#lastOfStretch.size > stretchesMax) this.noteAll();
    else this.#addBound(change, Math.floor(firstMs / bounds.ms) * bounds.ms);
  }

  #addBound(change: number, startMs: number): void {
    const all = this.#lowerBounds;
    while (all.length > 0 && all.at(-1)!.startMs >= startMs) all.pop();
    all.push({ change, startMs });
    // The oldest bound also holds for the changes of the next one.
    if (all.length > bounds.countMax) all[0]!.change = all.splice(1, 1)[0]!.change;
  }

  /** Notes that anything may have changed. */
  noteAll(): void {
    this.#lastOfAll = ++this.last;
    this.#lastOfStretch.clear();
  }

  /** Returns the start of each bucket that was modified after a given change; undefined if any may have been. O(buckets). */
  changedAfter(change: number): number[] | undefined {
    if (this.#lastOfAll > change) return undefined;
    const timestampsMs: number[] = [];
    for (const [stretch, last] of this.#lastOfStretch)
      if (last > change) timestampsMs.push(stretch * stretchMs);
    return timestampsMs;
  }

  /**
   * Returns the first timestamp in a range whose samples may have been modified after a given change, or infinity. O(buckets).
   *
   * @param change - an earlier value of {@link ChangeLog.last}
   */
  firstChangedAfter(change: number, startMs: number, endMs: number): number {
    if (this.#lastOfAll > change) return startMs;
    let first = Number.POSITIVE_INFINITY;
    for (const [stretch, last] of this.#lastOfStretch) {
      const begin = stretch * stretchMs;
      if (last > change && begin <= endMs && begin + stretchMs > startMs) first = Math.min(first, begin);
    }
    const boundMs = this.#lowerBounds.find((bound) => bound.change > change)?.startMs ?? startMs;
    return boundMs > endMs ? Number.POSITIVE_INFINITY : Math.max(first, boundMs, startMs);
  }
}
