import { decodeColumn } from "@mon/store/internal";
import { type JoinedSamples, Overlap } from "./overlap.ts";
import type { Page, Samples, TimeSet } from "./page.ts";

type Allocator = (length: number) => Float64Array;

const noTimestamps: Float64Array = new Float64Array(0);

/** Decodes the parts of a series into one run. Consecutive series with the same time sets share one array of timestamps. */
export class PageJoiner {
  readonly #allocate: Allocator;
  readonly #allocateTimestamps: Allocator;
  readonly #lastSets: TimeSet[] = [];
  readonly #lastTails: Float64Array[] = [];
  /** The concatenated timestamps of those parts. */
  #lastTimestampsMs = noTimestamps;
  /** Undefined when those timestamps ascend. */
  #overlap: Overlap | undefined;

  /**
   * @param allocate - provides the memory for the values of a series
   * @param allocateTimestamps - must not reuse memory within a host, because its series share the timestamps
   */
  constructor(allocate: Allocator, allocateTimestamps: Allocator = (length) => new Float64Array(length)) {
    this.#allocate = allocate;
    this.#allocateTimestamps = allocateTimestamps;
  }

  /**
   * @param pages - in any order; the list may be reordered
   * @param tails - decoded samples, which usually follow the pages
   */
  join(pages: Page[], tails: readonly Samples[]): JoinedSamples {
    if (pages.length === 0 && tails.length === 1) {
      const { timestampsMs, values, flags } = tails[0]!;
      return { timestampsMs, values, flags, conflicts: 0 };
    }
    if (!areAscending(pages)) pages.sort(comparePages);
    const timestampsMs = this.#timestampsOf(pages, tails);
    const values = this.#allocate(timestampsMs.length);
    let flags: Uint32Array | undefined;
    let at = 0;
    for (let i = 0; i < pages.length; i++) {
      const { times, memory, start, end } = pages[i]!;
      const own = decodeColumn(memory, start, end, times.count, values, at);
      if (own !== undefined) flags = withFlags(flags ?? new Uint32Array(values.length), own, at);
      at += times.count;
    }
    for (let i = 0; i < tails.length; i++) {
      const tail = tails[i]!;
      values.set(tail.values, at);
      if (tail.flags !== undefined)
        flags = withFlags(flags ?? new Uint32Array(values.length), tail.flags, at);
      at += tail.values.length;
    }
    return this.#overlap?.fold(values, flags) ?? { timestampsMs, values, flags, conflicts: 0 };
  }

  /** Stops sharing the timestamps of earlier series, so that their memory can be reused. */
  forgetTimestamps(): void {
    this.#lastTimestampsMs = noTimestamps;
  }

  #timestampsOf(pages: readonly Page[], tails: readonly Samples[]): Float64Array {
    if (this.#isRepeated(pages, tails)) return this.#lastTimestampsMs;
    const sets = this.#lastSets;
    let length = 0;
    for (let i = 0; i < pages.length; i++) {
      sets[i] = pages[i]!.times;
      length += sets[i]!.count;
    }
    for (let i = 0; i < tails.length; i++) {
      this.#lastTails[i] = tails[i]!.timestampsMs;
      length += tails[i]!.timestampsMs.length;
    }
    if (sets.length > pages.length) sets.length = pages.length;
    if (this.#lastTails.length > tails.length) this.#lastTails.length = tails.length;
    const all = this.#allocateTimestamps(length);
    let isAscending = true;
    let at = 0;
    for (let i = 0; i < sets.length; i++) {
      const set = sets[i]!;
      set.decodeInto(all, at);
      isAscending &&= at === 0 || all[at - 1]! < all[at]!;
      at += set.count;
    }
    for (let i = 0; i < tails.length; i++) {
      const tail = tails[i]!.timestampsMs;
      all.set(tail, at);
      isAscending &&= at === 0 || all[at - 1]! < all[at]!;
      at += tail.length;
    }
    this.#lastTimestampsMs = all;
    this.#overlap = isAscending ? undefined : new Overlap(all, this.#allocateTimestamps);
    return all;
  }

  #isRepeated(pages: readonly Page[], tails: readonly Samples[]): boolean {
    if (this.#lastTimestampsMs === noTimestamps) return false;
    if (pages.length !== this.#lastSets.length || tails.length !== this.#lastTails.length) return false;
    for (let i = 0; i < pages.length; i++) if (pages[i]!.times !== this.#lastSets[i]) return false;
    for (let i = 0; i < tails.length; i++) if (tails[i]!.timestampsMs !== this.#lastTails[i]) return false;
    return true;
  }
}

/** Whether pages are in block order. Pages of one block keep the order of their segments, which need not be time order. */
function areAscending(pages: readonly Page[]): boolean {
  for (let i = 1; i < pages.length; i++)
    if (pages[i]!.times.blockStartMs < pages[i - 1]!.times.blockStartMs) return false;
  return true;
}

function comparePages(a: Page, b: Page): number {
  return a.times.blockStartMs - b.times.blockStartMs;
}

function withFlags(all: Uint32Array, own: Uint32Array, at: number): Uint32Array {
  all.set(own, at);
  return all;
}
