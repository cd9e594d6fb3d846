import { extrapolationFactor, type SampleRun, Window } from "../windows.ts";
import { type Grid, instantAt } from "./grid.ts";
import { put, type SteppedSeries } from "./series.ts";

/** Distinguishes `rate`, `increase` and `delta`. */
export interface Extrapolation {
  readonly isCounter: boolean;
  readonly isPerSecond: boolean;
}

/**
 * The fast path of `rate`, `increase` and `delta`, with the same results as `extrapolated`. The bounds of a window and its extrapolation
 * factor depend only on timestamps, which the series of one scrape share. They are computed once for consecutive series with the same
 * array of timestamps, so that a value takes one subtraction and one multiplication.
 */
export class Extrapolator {
  readonly #isCounter: boolean;
  readonly #divisor: number;
  readonly #windowEnds: Grid;
  readonly #rangeMs: number;
  /** The timestamps that the fields below were computed for. */
  #timestampsMs: Float64Array | undefined;
  /** The number of windows with at least two samples. The arrays have an entry for each of them. */
  #count = 0;
  /** The indexes of the windows in the grid. */
  readonly #steps: Int32Array;
  readonly #starts: Int32Array;
  readonly #ends: Int32Array;
  readonly #factors: Float64Array;

  constructor({ isCounter, isPerSecond }: Extrapolation, windowEnds: Grid, rangeMs: number) {
    this.#isCounter = isCounter;
    this.#divisor = isPerSecond ? rangeMs / 1_000 : 1;
    this.#windowEnds = windowEnds;
    this.#rangeMs = rangeMs;
    this.#steps = new Int32Array(windowEnds.count);
    this.#starts = new Int32Array(windowEnds.count);
    this.#ends = new Int32Array(windowEnds.count);
    this.#factors = new Float64Array(windowEnds.count);
  }

  /**
   * Computes the value of each window, in O(samples + windows).
   *
   * @returns false, without a result, for a series that was reduced, has a NaN such as the stale marker, or is a counter with a reset
   */
  tryFill(result: SteppedSeries, run: SampleRun): boolean {
    const { values } = run;
    if (run.skipped !== undefined || !(this.#isCounter ? neverFalls(values) : hasNoNaN(values))) return false;
    if (run.timestampsMs !== this.#timestampsMs) this.#measureWindows(run);
    const steps = this.#steps;
    const starts = this.#starts;
    const ends = this.#ends;
    const factors = this.#factors;
    let window: Window | undefined;
    for (let i = 0, count = this.#count; i < count; i++) {
      const first = values[starts[i]!]!;
      const change = values[ends[i]! - 1]! - first;
      let factor = factors[i]!;
      // A counter that has only just started is not extrapolated to below 0.
      if (first < 2 * change && first >= 0 && this.#isCounter) {
        window ??= new Window(run, this.#rangeMs);
        window.moveTo(instantAt(this.#windowEnds, steps[i]!));
        factor = extrapolationFactor(window, first / change, this.#divisor);
      }
      put(result, steps[i]!, change * factor);
    }
    return true;
  }

  #measureWindows(run: SampleRun): void {
    const { timestampsMs } = run;
    const windowEnds = this.#windowEnds;
    const window = new Window(run, this.#rangeMs);
    let count = 0;
    for (let step = 0; step < windowEnds.count && window.start < timestampsMs.length; step++) {
      const endMs = instantAt(windowEnds, step);
      if (endMs < timestampsMs[0]! || !window.moveTo(endMs) || window.end - window.start < 2) continue;
      this.#steps[count] = step;
      this.#starts[count] = window.start;
      this.#ends[count] = window.end;
      this.#factors[count++] = extrapolationFactor(window, Number.POSITIVE_INFINITY, this.#divisor);
    }
    this.#timestampsMs = timestampsMs;
    this.#count = count;
  }
}

/** Returns whether the values never decrease. A NaN counts as a decrease. */
function neverFalls(values: Float64Array): boolean {
  let previous = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < values.length; i++) {
    const value = values[i]!;
    if (!(value >= previous)) return false;
    previous = value;
  }
  return true;
}

function hasNoNaN(values: Float64Array): boolean {
  return !values.includes(Number.NaN);
}
