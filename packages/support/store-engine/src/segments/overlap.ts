import { compareBits } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import type { Samples } from "./page.ts";

/** Samples of a series, and the number of timestamps at which its parts disagreed. */
export interface JoinedSamples extends Samples {
  readonly conflicts: number;
}

/**
 * Sorts and folds (R4) the concatenated parts of a series that overlap or are out of order. The order depends only on the
 * timestamps, so it is computed once for all series of a scrape.
 */
export class Overlap {
  /** The distinct timestamps, ascending. */
  readonly #timestampsMs: Float64Array;
  /** The number of samples at the start that stay as they are. Usually only the newest parts overlap. */
  readonly #kept: number;
  /** The indexes of the other samples in time order. An index is complemented (`~`) if its timestamp repeats the previous one. */
  readonly #order: Int32Array;

  /** @param given - the concatenated timestamps of the parts, each of which is ascending */
  constructor(given: Float64Array, allocate: (length: number) => Float64Array) {
    this.#kept = orderedPrefixLength(given);
    const rest = given.subarray(this.#kept);
    const order = timeOrderOf(rest);
    const distinct = allocate(given.length);
    distinct.set(given);
    let length = this.#kept;
    for (let i = 0; i < order.length; i++) {
      const timestampMs = rest[order[i]!]!;
      if (length > 0 && distinct[length - 1] === timestampMs) order[i] = ~order[i]!;
      else distinct[length++] = timestampMs;
    }
    this.#order = order;
    this.#timestampsMs = distinct.subarray(0, length);
  }

  /** Sorts and folds the concatenated values and flags of one series, in place. */
  fold(values: Float64Array, flags: Uint32Array | undefined): JoinedSamples {
    // Values are copied as bits, because a number may lose the payload of a NaN.
    const words = new Int32Array(values.buffer, values.byteOffset, 2 * values.length);
    const givenWords = copyOf(words.subarray(2 * this.#kept));
    const givenFlags = flags?.slice(this.#kept);
    const order = this.#order;
    let conflicts = 0;
    let lastConflict = -1;
    let at = this.#kept - 1;
    for (let i = 0; i < order.length; i++) {
      const isRepeat = order[i]! < 0;
      const from = isRepeat ? ~order[i]! : order[i]!;
      const low = givenWords[2 * from]!;
      const high = givenWords[2 * from + 1]!;
      const flag = givenFlags?.[from] ?? 0;
      if (isRepeat) {
        const comparison = compareBits(high, low, flag, words[2 * at + 1]!, words[2 * at]!, flags?.[at] ?? 0);
        if (comparison !== 0 && lastConflict !== at) {
          conflicts++;
          lastConflict = at;
        }
        if (comparison <= 0) continue;
      } else at++;
      words[2 * at] = low;
      words[2 * at + 1] = high;
      if (flags !== undefined) flags[at] = flag;
    }
    const timestampsMs = this.#timestampsMs;
    const { length } = timestampsMs;
    return { timestampsMs, values: values.subarray(0, length), flags: flags?.subarray(0, length), conflicts };
  }
}

/** Counts the timestamps at the start that are smaller than all that follow them. */
function orderedPrefixLength(timestampsMs: Float64Array): number {
  let end = 1;
  while (end < timestampsMs.length && timestampsMs[end - 1]! < timestampsMs[end]!) end++;
  let leastMs = Number.POSITIVE_INFINITY;
  for (let i = end; i < timestampsMs.length; i++) leastMs = Math.min(leastMs, timestampsMs[i]!);
  return firstFrom(timestampsMs.subarray(0, end), leastMs);
}

/**
 * Returns the indexes of timestamps in ascending order. Each ascending run is merged into the previous ones from the back, so it
 * moves only the samples that it overlaps. For a page, those are in its own block.
 */
function timeOrderOf(timestampsMs: Float64Array): Int32Array {
  const order = new Int32Array(timestampsMs.length);
  for (let start = 0, end = 1; start < order.length; start = end++) {
    while (end < order.length && timestampsMs[end - 1]! <= timestampsMs[end]!) end++;
    let earlier = start - 1;
    for (let own = end - 1, at = end - 1; own >= start; at--)
      order[at] =
        earlier >= 0 && timestampsMs[order[earlier]!]! > timestampsMs[own]! ? order[earlier--]! : own--;
  }
  return order;
}

/** It has room for a day of samples at an interval of 15 s. */
const scratch = new Int32Array(2 * 8_192);

/** Returns an array that starts with these words. It is valid until the next call. */
function copyOf(words: Int32Array): Int32Array {
  if (words.length > scratch.length) return words.slice();
  scratch.set(words);
  return scratch;
}
