import { type ArrayPool, sharedPool } from "./array-pool.ts";
import type { Window } from "./window.ts";

type SampleSpan = Pick<Window, "timestampsMs" | "values" | "start" | "end">;

/**
 * An array of compensated sums (columns), which do not lose small terms next to large ones.
 *
 * @see Neumaier 1974, "Rundungsfehleranalyse einiger Verfahren zur Summation endlicher Summen"
 */
export class Sums {
  readonly #sums: Float64Array;
  readonly #compensations: Float64Array;

  constructor(columns: number, pool: ArrayPool = sharedPool) {
    this.#sums = pool.floats(columns);
    this.#compensations = pool.floats(columns);
  }

  add(column: number, value: number): void {
    addTo(this.#sums, this.#compensations, column, value);
  }

  /** Adds `values[i]` to column `i` wherever `present[i]` is 1, from column `first` on. */
  addRow(values: Float64Array, present: Uint8Array, first = 0): void {
    for (let i = this.addWhileFinite(values, present, first); i < present.length; i++)
      if (present[i] === 1) this.add(i, values[i]!);
  }

  /** Like {@link Sums.addRow}, but stops before the first column whose sum would not be finite. @returns the index of that column */
  addWhileFinite(values: Float64Array, present: Uint8Array, first = 0): number {
    const sums = this.#sums;
    const compensations = this.#compensations;
    const length = present.length | 0;
    for (let i = first | 0; i < length; i++) {
      if (present[i] === 0) continue;
      const sum = sums[i]!;
      const value = values[i]!;
      const total = sum + value;
      // Knuth's TwoSum gives the same rounding error as `lostOf`, without a branch or a call. It is NaN after an overflow.
      const lost = sum - (total - (total - sum)) + (value - (total - sum));
      if (Number.isNaN(lost)) return i;
      compensations[i]! += lost;
      sums[i] = total;
    }
    return length;
  }

  /** Equivalent to {@link Sums.reset} followed by {@link Sums.add} for each value in [start, end). */
  setToSumOf(column: number, values: Float64Array, start: number, end: number): void {
    let sum = 0;
    let compensation = 0;
    for (let i = start; i < end; i++) {
      const total = sum + values[i]!;
      compensation += lostOf(sum, values[i]!, total);
      sum = total;
    }
    this.#set(column, sum, compensation);
  }

  /**
   * Sets columns 0 to 3 to the sums of x, y, x·y and x² of the samples from `start` to before `end`.
   *
   * @param originMs - x is a sample's time relative to this timestamp, in seconds
   */
  setToMomentsOf({ timestampsMs, values, start, end }: SampleSpan, originMs: number): void {
    let sumX = 0;
    let sumY = 0;
    let sumXy = 0;
    let sumXx = 0;
    let lostX = 0;
    let lostY = 0;
    let lostXy = 0;
    let lostXx = 0;
    for (let i = start; i < end; i++) {
      const x = (timestampsMs[i]! - originMs) / 1_000;
      const y = values[i]!;
      const nextX = sumX + x;
      const nextY = sumY + y;
      const nextXy = sumXy + x * y;
      const nextXx = sumXx + x * x;
      // These are the rounding errors by TwoSum, as in `addWhileFinite`.
      lostX += sumX - (nextX - (nextX - sumX)) + (x - (nextX - sumX));
      lostY += sumY - (nextY - (nextY - sumY)) + (y - (nextY - sumY));
      lostXy += sumXy - (nextXy - (nextXy - sumXy)) + (x * y - (nextXy - sumXy));
      lostXx += sumXx - (nextXx - (nextXx - sumXx)) + (x * x - (nextXx - sumXx));
      sumX = nextX;
      sumY = nextY;
      sumXy = nextXy;
      sumXx = nextXx;
    }
    this.#set(0, sumX, lostX);
    this.#set(1, sumY, lostY);
    this.#set(2, sumXy, lostXy);
    this.#set(3, sumXx, lostXx);
  }

  #set(column: number, sum: number, compensation: number): void {
    this.#sums[column] = sum;
    // A sum that is infinite or NaN needs no compensation.
    this.#compensations[column] = Number.isFinite(sum) ? compensation : 0;
  }

  at(column: number): number {
    return this.#sums[column]! + this.#compensations[column]!;
  }

  /** Returns a column's running sum and its compensation term. */
  termsOf(column: number): [number, number] {
    return [this.#sums[column]!, this.#compensations[column]!];
  }

  /** Returns a column's sum divided by `divisor`. */
  quotient(column: number, divisor: number): number {
    return this.#sums[column]! / divisor + this.#compensations[column]! / divisor;
  }

  /** Returns whether adding `value` would make the column's sum infinite. */
  overflowsWith(column: number, value: number): boolean {
    return Math.abs(this.#sums[column]! + value) === Number.POSITIVE_INFINITY;
  }

  /** Multiplies a column's sum by `factor`. */
  scale(column: number, factor: number): void {
    this.#sums[column]! *= factor;
    this.#compensations[column]! *= factor;
  }

  reset(column: number): void {
    this.#sums[column] = 0;
    this.#compensations[column] = 0;
  }
}

function addTo(sums: Float64Array, compensations: Float64Array, column: number, value: number): void {
  const sum = sums[column]!;
  const total = sum + value;
  sums[column] = total;
  if (!Number.isFinite(total)) compensations[column] = 0;
  else compensations[column]! += lostOf(sum, value, total);
}

/** Returns the rounding error in `total`, the floating-point sum of `a` and `b`. */
function lostOf(a: number, b: number, total: number): number {
  return Math.abs(a) >= Math.abs(b) ? a - total + b : b - total + a;
}

/**
 * An array of means (columns). Each is kept as a sum and a count, and becomes an incremental mean if the sum would
 * overflow.
 */
export class Means {
  readonly #sums: Sums;
  readonly #counts: Float64Array;
  /** 1 where the sum would have overflowed, and a mean is kept instead. */
  readonly #isMean: Uint8Array;
  #hasMeans = false;

  constructor(columns: number, pool: ArrayPool = sharedPool) {
    this.#sums = new Sums(columns, pool);
    this.#counts = pool.floats(columns);
    this.#isMean = pool.bytes(columns);
  }

  /** @param weight - the number of terms of which `value` is the sum; 0 for the rounding error of an earlier value */
  add(column: number, value: number, weight = 1): void {
    const before = this.#counts[column]!;
    const count = before + weight;
    this.#counts[column] = count;
    if (before > 0 && this.#isMean[column] === 0 && this.#sums.overflowsWith(column, value)) {
      this.#isMean[column] = 1;
      this.#hasMeans = true;
      this.#sums.scale(column, 1 / before);
    }
    if (this.#isMean[column] === 0) this.#sums.add(column, value);
    else {
      this.#sums.scale(column, before / count);
      this.#sums.add(column, value / count);
    }
  }

  /** Adds `values[i]` to column `i` wherever `present[i]` is 1, from column `first` on. */
  addRow(values: Float64Array, present: Uint8Array, first = 0, weights?: Float64Array): void {
    const added =
      this.#hasMeans || weights !== undefined ? first : this.#sums.addWhileFinite(values, present, first);
    const counts = this.#counts;
    for (let i = first; i < added; i++) counts[i]! += present[i]!;
    for (let i = added; i < present.length; i++) if (present[i] === 1) this.add(i, values[i]!, weights?.[i]);
  }

  at(column: number): number {
    return this.#isMean[column] === 1
      ? this.#sums.at(column)
      : this.#sums.quotient(column, this.#counts[column]!);
  }

  reset(column: number): void {
    this.#sums.reset(column);
    this.#counts[column] = 0;
    this.#isMean[column] = 0;
  }
}
