import { type SeriesDictionary, slotNote } from "@mon/store/internal";

/** The number of slots that are ranked in one step, which then takes a few milliseconds. */
const rankedAtOnce = 4_096;
/** Comparing the text of two series costs about as much as renumbering this many ranks. */
const comparisonCost = 32;
/** A sort key is a rank times this, plus the index of the sample. */
const indexSpan = 2 ** 24;
const movesPerKeyMax = 8;

let keys = new Float64Array(0);

/**
 * Returns the indexes of the first `count` slots in canonical order (R2); undefined if they are in that order already. It sorts by the ranks
 * of the slots, without reading their text. Ranking new slots renumbers all others, so they are compared by text until that has cost as much.
 */
export function canonicalPlaces(
  dictionary: SeriesDictionary,
  slots: Int32Array,
  count: number,
): number[] | undefined {
  if (
    dictionary.rankedSlots < dictionary.size &&
    comparisonCost * dictionary.comparisons >= dictionary.rankedSlots
  )
    rankMore(dictionary);
  const { rankedSlots } = dictionary;
  if (keys.length < count) keys = new Float64Array(2 * count);
  let isSorted = true;
  for (let i = 0, previous = -1; i < count; i++) {
    if (slots[i]! >= rankedSlots) return sortByText(dictionary, slots, count);
    const rank = dictionary.noteAt(slots[i]!, slotNote.rank);
    if (rank < previous) isSorted = false;
    previous = rank;
    keys[i] = rank * indexSpan + i;
  }
  if (isSorted) return undefined;
  sortKeys(count);
  const places = new Array<number>(count);
  for (let i = 0; i < count; i++) places[i] = keys[i]! & (indexSpan - 1);
  return places;
}

function sortByText(dictionary: SeriesDictionary, slots: Int32Array, count: number): number[] {
  return Array.from({ length: count }, (_, place) => place).sort((a, b) => {
    dictionary.comparisons++;
    return dictionary.compare(slots[a]!, slots[b]!);
  });
}

function rankMore(dictionary: SeriesDictionary): void {
  const known = dictionary.rankedSlots;
  const sorted = new Array<number>(known);
  for (let slot = 0; slot < known; slot++) sorted[dictionary.noteAt(slot, slotNote.rank)] = slot;
  const added: number[] = [];
  for (let slot = known; slot < Math.min(dictionary.size, known + rankedAtOnce); slot++) added.push(slot);
  let next = 0;
  for (const [before, slot] of added.sort((a, b) => dictionary.compare(a, b)).entries()) {
    for (const end = firstAfter(dictionary, sorted, next, slot); next < end; next++)
      dictionary.setNote(sorted[next]!, slotNote.rank, next + before);
    dictionary.setNote(slot, slotNote.rank, next + before);
  }
  for (; next < known; next++) dictionary.setNote(sorted[next]!, slotNote.rank, next + added.length);
  dictionary.rankedSlots = known + added.length;
  dictionary.comparisons = 0;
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
function firstAfter(
  dictionary: SeriesDictionary,
  sorted: readonly number[],
  from: number,
  slot: number,
): number {
  let low = from;
  let high = sorted.length;
  for (let middle = from; low < high; middle = (low + high) >>> 1) {
    if (dictionary.compare(sorted[middle]!, slot) > 0) high = middle;
    else low = middle + 1;
  }
  return low;
}
