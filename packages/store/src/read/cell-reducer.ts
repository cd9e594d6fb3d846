import { summarize } from "../chunk/summary.ts";
import type { RunSamples } from "./packed-runs.ts";
import { edgeFrom, type Reduction } from "./reduction.ts";

/** Consecutive periods of a series, each with at least one sample. The arrays are indexed by period. */
export interface Periods {
  readonly counts: Float64Array;
  readonly firstsMs: Float64Array;
  readonly lastsMs: Float64Array;
}

/** The values of the two entries that replace the samples of each period; see {@link Reduction}. */
export interface PeriodValues {
  readonly firsts: Float64Array;
  readonly lasts: Float64Array;
}

/** Whether a value may be aggregated with others. A NaN may be a stale marker, and the sum of huge values could overflow. */
export function isReducible(value: number): boolean {
  return Math.abs(value) < 1e290;
}

/**
 * Applies a reduction to one series at a time, from samples and from summaries of periods, which must be added in order of time. A
 * counter reset starts a new pair of entries, and a value that is not reducible stays an entry of its own.
 */
export class CellReducer {
  readonly #reduction: Reduction;
  #timestampsMs: Float64Array = new Float64Array(64);
  #values: Float64Array = new Float64Array(64);
  #skipped: Float64Array = new Float64Array(64);
  #length = 0;
  /** Samples up to this time are added to the last two entries. While these stand for one sample, `skipped` ends with −1. */
  #openUntilMs = Number.NEGATIVE_INFINITY;
  /** The summary of the samples that are being added. */
  readonly #period: Periods = { counts: single(), firstsMs: single(), lastsMs: single() };
  readonly #periodValues: PeriodValues = { firsts: single(), lasts: single() };

  constructor(reduction: Reduction) {
    this.#reduction = reduction;
  }

  /**
   * Adds the periods in [`from`, `to`), up to the first one that has samples on both sides of an edge. All their values must be
   * reducible, and those of a counter must not decrease within a period.
   *
   * @returns the index of the first period that was not added
   */
  addPeriods({ counts, firstsMs, lastsMs }: Periods, added: PeriodValues, from: number, to: number): number {
    this.#reserve(2 * (to - from));
    const { keep } = this.#reduction;
    const values = this.#values;
    for (let i = from; i < to; i++) {
      const first = added.firsts[i]!;
      const last = added.lasts[i]!;
      let at = this.#length - 1;
      if (lastsMs[i]! > this.#openUntilMs || (keep === "counter" && first < values[at]!)) {
        const edgeMs = edgeFrom(this.#reduction, firstsMs[i]!);
        if (lastsMs[i]! > edgeMs) return i;
        this.endCell();
        this.#openUntilMs = edgeMs;
        this.#length += 2;
        at = this.#length - 1;
        this.#timestampsMs[at - 1] = firstsMs[i]!;
        this.#skipped[at - 1] = 0;
        this.#skipped[at] = -2;
        values[at - 1] = first;
        values[at] = last;
      } else if (keep === "sum") {
        const sum = values[at]!;
        const total = sum + last;
        // The first entry collects the rounding errors, which Knuth's TwoSum gives exactly.
        values[at - 1]! += first + (sum - (total - (total - sum)) + (last - (total - sum)));
        values[at] = total;
      } else if (keep === "ends" || keep === "counter") {
        // Up to the next edge or decrease, only the last period and the total count matter.
        let count = 0;
        const untilMs = this.#openUntilMs;
        while (i + 1 < to && lastsMs[i + 1]! <= untilMs && added.firsts[i + 1]! >= added.lasts[i]!)
          count += counts[i++]!;
        this.#skipped[at]! += count;
        values[at] = added.lasts[i]!;
      } else if (keep === "min" ? last < values[at]! : last > values[at]!) values[at - 1] = values[at] = last;
      this.#timestampsMs[at] = lastsMs[i]!;
      this.#skipped[at]! += counts[i]!;
    }
    return to;
  }

  /**
   * Adds the samples in [`from`, `to`).
   *
   * @param areChecked - whether they are known to meet the conditions of {@link addPeriods}, which saves a pass over them
   */
  addSamples(
    timestampsMs: Float64Array,
    values: Float64Array,
    from: number,
    to: number,
    areChecked = false,
  ): void {
    const { keep } = this.#reduction;
    const period = this.#period;
    const { firsts, lasts } = this.#periodValues;
    for (let start = from, end = from; start < to; start = end) {
      end = this.#endOfCell(timestampsMs, start, to);
      if (!areChecked) end = endOfReducible(values, start, end, keep === "counter");
      if (end === start) {
        this.addUnreduced(timestampsMs, values, start, ++end);
        continue;
      }
      period.counts[0] = end - start;
      period.firstsMs[0] = timestampsMs[start]!;
      period.lastsMs[0] = timestampsMs[end - 1]!;
      if (keep === "ends" || keep === "counter") {
        firsts[0] = values[start]!;
        lasts[0] = values[end - 1]!;
      } else {
        const summary = summarize(values, start, end)!;
        firsts[0] = keep === "sum" ? summary.rounding : summary[keep];
        lasts[0] = summary[keep];
      }
      this.addPeriods(period, this.#periodValues, 0, 1);
    }
  }

  /** Adds each sample in [`from`, `to`) as an entry of its own. */
  addUnreduced(timestampsMs: Float64Array, values: Float64Array, from: number, to: number): void {
    this.endCell();
    this.#reserve(to - from);
    const at = this.#length;
    this.#length += to - from;
    this.#timestampsMs.set(timestampsMs.subarray(from, to), at);
    // `set` copies the bits, and so preserves stale markers.
    this.#values.set(values.subarray(from, to), at);
    this.#skipped.fill(0, at, this.#length);
  }

  /** Keeps later samples from being aggregated with the earlier ones. */
  endCell(): void {
    this.#openUntilMs = Number.NEGATIVE_INFINITY;
    const last = this.#length - 1;
    if (last < 0 || this.#skipped[last]! >= 0) return;
    this.#values[last - 1] = this.#values[last]!;
    this.#length = last;
  }

  /**
   * Returns the entries of the series, and starts the next one.
   *
   * @param previous - a result whose timestamps and counts are shared if they are equal, so that windows are found once for both
   */
  take(allocate: (length: number) => Float64Array, previous?: RunSamples): RunSamples {
    this.endCell();
    const length = this.#length;
    this.#length = 0;
    const copy = (numbers: Float64Array, known?: Float64Array): Float64Array => {
      if (known?.length === length && startsWith(numbers, known)) return known;
      const own = allocate(length);
      own.set(numbers.subarray(0, length));
      return own;
    };
    return {
      timestampsMs: copy(this.#timestampsMs, previous?.timestampsMs),
      values: copy(this.#values),
      skipped: copy(this.#skipped, previous?.skipped),
    };
  }

  /** Returns the index after the last sample in [`start`, `to`) that is in the same cell as the first. */
  #endOfCell(timestampsMs: Float64Array, start: number, to: number): number {
    const edgeMs = edgeFrom(this.#reduction, timestampsMs[start]!);
    if (timestampsMs[to - 1]! <= edgeMs) return to;
    let end = start + 1;
    for (let high = to - 1; end < high; ) {
      const middle = (end + high) >>> 1;
      if (timestampsMs[middle]! <= edgeMs) end = middle + 1;
      else high = middle;
    }
    return end;
  }

  #reserve(entries: number): void {
    const length = this.#length + entries;
    if (length <= this.#values.length) return;
    this.#timestampsMs = grown(this.#timestampsMs, 2 * length);
    this.#values = grown(this.#values, 2 * length);
    this.#skipped = grown(this.#skipped, 2 * length);
  }
}

/** Returns the first index in [`start`, `end`) whose value is not reducible or resets a counter, or else `end`. */
function endOfReducible(values: Float64Array, start: number, end: number, isCounter: boolean): number {
  for (let i = start; i < end; i++)
    if (!isReducible(values[i]!) || (isCounter && i > start && values[i]! < values[i - 1]!)) return i;
  return end;
}

function startsWith(numbers: Float64Array, prefix: Float64Array): boolean {
  for (let i = 0; i < prefix.length; i++) if (numbers[i] !== prefix[i]) return false;
  return true;
}

function single(): Float64Array {
  return new Float64Array(1);
}

function grown(numbers: Float64Array, length: number): Float64Array {
  const larger = new Float64Array(length);
  larger.set(numbers);
  return larger;
}
