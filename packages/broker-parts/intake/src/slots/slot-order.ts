import type { SeriesDictionary } from "@mon/store/internal";

/** The number of slots that are ranked in one step, which then takes a few milliseconds. */
const rankedAtOnce = 4_096;
/** Comparing the text of two series costs about as much as renumbering this many ranks. */
const comparisonCost = 32;
/** A sort key is a rank times this, plus the index of the sample. */
const indexSpan = 2 ** 24;
const movesPerKeyMax = 8;

let keys = new Float64Array(0);

/**
 * Sorts slots of one dictionary into canonical order (R2) by their ranks, without reading their text. Ranking new slots renumbers all
 * others, so they are compared by text until that has cost as much.
 */
export class SlotOrder {
  /** The rank of each of the first slots. */
  #ranks = new Int32Array(0);
  #comparisons = 0;

  /** Returns the indexes of the first `count` slots in canonical order; undefined if they are in that order already. */
  placesOf(dictionary: SeriesDictionary, slots: Int32Array, count: number): number[] | undefined {
    if (this.#ranks.length < dictionary.size && comparisonCost * this.#comparisons >= this.#ranks.length)
      this.#rankMore(dictionary);
    const ranks = this.#ranks;
    let isSorted = true;
    for (let i = 0, previous = -1; i < count; i++) {
      if (slots[i]! >= ranks.length) return this.#sortByText(dictionary, slots, count);
      const rank = ranks[slots[i]!]!;
      if (rank < previous) isSorted = false;
      previous = rank;
    }
    if (isSorted) return undefined;
    if (keys.length < count) keys = new Float64Array(2 * count);
    for (let i = 0; i < count; i++) keys[i] = ranks[slots[i]!]! * indexSpan + i;
    sortKeys(count);
    const places = new Array<number>(count);
    for (let i = 0; i < count; i++) places[i] = keys[i]! & (indexSpan - 1);
    return places;
  }

  #sortByText(dictionary: SeriesDictionary, slots: Int32Array, count: number): number[] {
    return Array.from({ length: count }, (_, place) => place).sort((a, b) => {
      this.#comparisons++;
      return dictionary.compare(slots[a]!, slots[b]!);
    });
  }

  #rankMore(dictionary: SeriesDictionary): void {
    const known = this.#ranks.length;
    const sorted = new Int32Array(known);
    for (let slot = 0; slot < known; slot++) sorted[this.#ranks[slot]!] = slot;
    const length = Math.min(dictionary.size - known, rankedAtOnce);
    const added = Array.from({ length }, (_, i) => known + i).sort((a, b) => dictionary.compare(a, b));
    const ranks = new Int32Array(known + length);
    let next = 0;
    for (const [before, slot] of added.entries()) {
      for (const end = firstAfter(dictionary, sorted, next, slot); next < end; next++)
        ranks[sorted[next]!] = next + before;
      ranks[slot] = next + before;
    }
    for (; next < known; next++) ranks[sorted[next]!] = next + length;
    this.#ranks = ranks;
    this.#comparisons = 0;
  }
}

/** Scrapes are nearly sorted, and the rows of a shard are short, so insertion is tried first. It gives up after a few moves per key. */
function sortKeys(count: number): void {
  const sorted = keys;
  for (let i = 1, moves = 0; i < count; i++) {
    if (moves > movesPerKeyMax * count) {
      sorted.subarray(0, count).sort();
      return;
    }
    const key = sorted[i]!;
    let at = i;
    for (; at > 0 && sorted[at - 1]! > key; at--) sorted[at] = sorted[at - 1]!;
    sorted[at] = key;
    moves += i - at;
  }
}

/** Returns the first index from `from` on whose series comes after that of `slot`. New series are often adjacent, so it tries `from` first. */
function firstAfter(dictionary: SeriesDictionary, sorted: Int32Array, from: number, slot: number): number {
  let low = from;
  let high = sorted.length;
  for (let middle = from; low < high; middle = (low + high) >>> 1) {
    if (dictionary.compare(sorted[middle]!, slot) > 0) high = middle;
    else low = middle + 1;
  }
  return low;
}
