import { nextFall } from "@mon/store/internal";
import { firstAfter } from "../window/cursor.ts";
import { extrapolationFactor, factorOfSpan } from "../window/functions.ts";
import { type SampleRun, Window } from "../window/window.ts";
import { type Grid, instantAt, stepsBefore } from "./grid.ts";
import { put, type SteppedSeries } from "./series.ts";

/** Distinguishes `rate`, `increase` and `delta`. */
export interface Extrapolation {
  readonly isCounter: boolean;
  readonly isPerSecond: boolean;
}

/** A window with a reset examines all resets of its series, so a counter with more is left to the general path. */
const resetsMax = 16;

/**
 * The fast path of `rate`, `increase` and `delta`, with the same results as `extrapolated`. The bounds of a window and its extrapolation
 * factor depend only on timestamps, which the series of one scrape share. They are computed once for consecutive series with the same
 * array of timestamps, so that a value takes one subtraction and one multiplication.
 */
export class Extrapolator {
  static readonly bytesPerStep = 24;
  readonly #isCounter: boolean;
  readonly #divisor: number;
  readonly #windowEnds: Grid;
  readonly #rangeMs: number;
  /** The timestamps and the counts of skipped samples that the fields below were computed for. */
  #timestampsMs: Float64Array | undefined;
  #skipped: Float64Array | undefined;
  /** The number of windows with at least two samples. The arrays have an entry for each of them. */
  #count = 0;
  /** The indexes of the windows in the grid. */
  readonly #steps: Int32Array;
  readonly #starts: Int32Array;
  readonly #ends: Int32Array;
  readonly #factors: Float64Array;
  /** The windows of the current series that have a reset, or whose values could be extrapolated to below 0. */
  readonly #inexact: Int32Array;

  constructor({ isCounter, isPerSecond }: Extrapolation, windowEnds: Grid, rangeMs: number) {
    this.#isCounter = isCounter;
    this.#divisor = isPerSecond ? rangeMs / 1_000 : 1;
    this.#windowEnds = windowEnds;
    this.#rangeMs = rangeMs;
    this.#steps = new Int32Array(windowEnds.count);
    this.#starts = new Int32Array(windowEnds.count);
    this.#ends = new Int32Array(windowEnds.count);
    this.#factors = new Float64Array(windowEnds.count);
    this.#inexact = new Int32Array(windowEnds.count);
  }

  /**
   * Computes the value of each window, in O(samples + windows).
   *
   * @returns false, without a result, for a series that has a NaN such as the stale marker, or is a counter with many resets
   */
  tryFill(result: SteppedSeries, run: SampleRun): boolean {
    const { timestampsMs, values, skipped } = run;
    if (!this.#isCounter && values.includes(Number.NaN)) return false;
    const resets = this.#isCounter ? resetsOf(values) : [];
    if (resets === undefined) return false;
    if (timestampsMs !== this.#timestampsMs || skipped !== this.#skipped)
      this.#measureWindows(timestampsMs, skipped);
    const inexact = this.#fill(result, values, resets);
    if (this.#isCounter && inexact > 0) this.#correctCounter(result, run, resets, inexact);
    return true;
  }

  /** @returns the number of windows that it has listed in `#inexact` */
  #fill(
    { values: results, present }: SteppedSeries,
    values: Float64Array,
    resets: readonly number[],
  ): number {
    const steps = this.#steps;
    const starts = this.#starts;
    const ends = this.#ends;
    const factors = this.#factors;
    let inexact = 0;
    let passedResets = 0;
    /** The index of the first reset after the window's first sample. */
    let resetAt = 0;
    for (let i = 0, count = this.#count; i < count; i++) {
      const start = starts[i]!;
      const end = ends[i]!;
      const first = values[start]!;
      const change = values[end - 1]! - first;
      results[steps[i]!] = change * factors[i]!;
      present[steps[i]!] = 1;
      while (resetAt <= start)
        resetAt = passedResets < resets.length ? resets[passedResets++]! : values.length | 0;
      if (resetAt < end || first < 2 * change) this.#inexact[inexact++] = i;
    }
    return inexact;
  }

  /**
   * Corrects the inexact windows of a counter. The value before each reset is added to the change, and a counter that has only
   * just started is not extrapolated to below 0.
   */
  #correctCounter(result: SteppedSeries, run: SampleRun, resets: readonly number[], count: number): void {
    const { values } = run;
    const window = new Window(run, this.#rangeMs);
    for (let listed = 0; listed < count; listed++) {
      const i = this.#inexact[listed]!;
      const step = this.#steps[i]!;
      const start = this.#starts[i]!;
      const end = this.#ends[i]!;
      const first = values[start]!;
      let change = values[end - 1]! - first;
      for (const at of resets) if (at > start && at < end) change += values[at - 1]!;
      let factor = this.#factors[i]!;
      if (first >= 0 && first < 2 * change) {
        window.moveTo(instantAt(this.#windowEnds, step));
        factor = extrapolationFactor(window, first / change, this.#divisor);
      }
      put(result, step, change * factor);
    }
  }

  /** This loop does not use a `Window`, because V8 would allocate each timestamp that is passed to its methods. */
  #measureWindows(timestampsMs: Float64Array, skipped: Float64Array | undefined): void {
    const { startMs, stepMs, count: stepCount } = this.#windowEnds;
    const { length } = timestampsMs;
    let count = 0;
    /** The skipped samples of the entries before the window's end, less those of the entries before its start. */
    let skippedInWindow = 0;
    let stride = 0;
    for (
      let step = stepsBefore(this.#windowEnds, timestampsMs[0]), start = 0, end = 0;
      step < stepCount && start < length;
      step++
    ) {
      const toMs = startMs + step * stepMs;
      const fromMs = toMs - this.#rangeMs;
      const nextEnd = firstAfter(timestampsMs, toMs, end, stride);
      const nextStart = firstAfter(timestampsMs, fromMs, start, stride);
      if (skipped !== undefined)
        skippedInWindow += sumOf(skipped, end, nextEnd) - sumOf(skipped, start, nextStart);
      stride = nextEnd - end;
      start = nextStart;
      end = nextEnd;
      if (end - start < 2) continue;
      const firstMs = timestampsMs[start]!;
      const lastMs = timestampsMs[end - 1]!;
      this.#steps[count] = step;
      this.#starts[count] = start;
      this.#ends[count] = end;
      this.#factors[count++] = factorOfSpan(
        firstMs - fromMs,
        lastMs - firstMs,
        toMs - lastMs,
        end - start + skippedInWindow,
        Number.POSITIVE_INFINITY,
        this.#divisor,
      );
    }
    this.#timestampsMs = timestampsMs;
    this.#skipped = skipped;
    this.#count = count;
  }
}

function sumOf(counts: Float64Array, from: number, to: number): number {
  let sum = 0;
  for (let i = from; i < to; i++) sum += counts[i]!;
  return sum;
}

/** Returns the indexes of the values that are below their predecessor, or undefined if there are too many or a value is NaN. */
function resetsOf(values: Float64Array): number[] | undefined {
  const resets: number[] = [];
  const { length } = values;
  for (let at = nextFall(values, 0, length); at < length; at = nextFall(values, at, length)) {
    if (Number.isNaN(values[at]) || resets.length === resetsMax) return undefined;
    resets.push(at);
  }
  return resets;
}
