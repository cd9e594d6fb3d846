import type { Reduction } from "@mon/store/internal";
import { PromqlError } from "../errors.ts";
import { aggregationFunctions, extrapolated, indexOfMost } from "../window/functions.ts";
import { Sums } from "../window/sums.ts";
import type { Window } from "../window/window.ts";
import type { Extrapolation } from "./extrapolator.ts";
import { quantile } from "./quantile.ts";

/** The arguments of a range function other than its window. */
export interface WindowCall {
  /** The evaluation timestamp. */
  readonly instantMs: number;
  /** The function's scalar arguments at that timestamp. */
  readonly parameters: readonly number[];
}

/** A function of a range vector. */
export interface RangeFunction {
  /** @returns undefined when the window has too few samples */
  readonly apply: (window: Window, call: WindowCall) => number | undefined;
  /** Which samples the function needs from a reduction. Absent if it needs all of them. */
  readonly keep?: Reduction["keep"];
  /** Set for the functions that have a fast path in the `Extrapolator`. */
  readonly extrapolation?: Extrapolation;
  /** The cost of each sample of a window, in sample visits. Default 1. */
  readonly workPerSample?: number;
}

const sortWork = 16;

/** The functions of range vectors, except `absent_over_time`, which needs all series at once. */
export const windowFunctions: ReadonlyMap<string, RangeFunction> = new Map<string, RangeFunction>([
  ["avg_over_time", aggregationFunctions.avg],
  [
    "changes",
    { apply: (window) => countPairs(window, (a, b) => a !== b && !(Number.isNaN(a) && Number.isNaN(b))) },
  ],
  ["count_over_time", aggregationFunctions.count],
  [
    "delta",
    {
      keep: "ends",
      apply: (window) => extrapolated(window, false),
      extrapolation: { isCounter: false, isPerSecond: false },
    },
  ],
  ["deriv", { apply: slope }],
  ["double_exponential_smoothing", { apply: smoothed }],
  ["first_over_time", aggregationFunctions.first],
  ["holt_winters", { apply: smoothed }],
  ["idelta", { apply: (window) => lastChange(window, false) }],
  ["increase", { ...aggregationFunctions.increase, extrapolation: { isCounter: true, isPerSecond: false } }],
  ["irate", { apply: (window) => lastChange(window, true) }],
  ["last_over_time", aggregationFunctions.last],
  ["mad_over_time", { apply: medianDeviation, workPerSample: 2 * sortWork }],
  ["max_over_time", aggregationFunctions.max],
  ["min_over_time", aggregationFunctions.min],
  ["predict_linear", { apply: predicted }],
  ["present_over_time", { keep: "ends", apply: () => 1 }],
  ["quantile_over_time", { apply: windowQuantile, workPerSample: sortWork }],
  ["rate", { ...aggregationFunctions.rate, extrapolation: { isCounter: true, isPerSecond: true } }],
  ["resets", { apply: (window) => countPairs(window, (a, b) => b < a) }],
  ["stddev_over_time", { apply: (window) => Math.sqrt(variance(window)) }],
  ["stdvar_over_time", { apply: variance }],
  ["sum_over_time", aggregationFunctions.sum],
  ["ts_of_first_over_time", timeOf(({ start }) => start)],
  ["ts_of_last_over_time", timeOf(({ end }) => end - 1)],
  ["ts_of_max_over_time", timeOf((window) => indexOfMost(window, (a, b) => a >= b))],
  ["ts_of_min_over_time", timeOf((window) => indexOfMost(window, (a, b) => a <= b))],
]);

const sums = new Sums(4);

/** Creates a function that returns the timestamp, in seconds, of the sample that `indexIn` picks. */
function timeOf(indexIn: (window: Window) => number): RangeFunction {
  return { apply: (window) => window.timestampsMs[indexIn(window)]! / 1_000 };
}

function windowQuantile({ values, start, end }: Window, { parameters }: WindowCall): number {
  return quantile(parameters[0]!, values.subarray(start, end));
}

/** Computes the variance by Welford's method, which avoids catastrophic cancellation. */
function variance({ values, start, end }: Window): number {
  sums.reset(0);
  sums.reset(1);
  for (let i = start; i < end; i++) {
    const value = values[i]!;
    const distance = value - sums.at(0);
    sums.add(0, distance / (i - start + 1));
    sums.add(1, distance * (value - sums.at(0)));
  }
  return sums.at(1) / (end - start);
}

/** Returns the median absolute deviation of the samples. */
function medianDeviation({ values, start, end }: Window): number {
  const samples = values.slice(start, end);
  if (samples.some(Number.isNaN)) return Number.NaN;
  const median = quantile(0.5, samples);
  return quantile(
    0.5,
    samples.map((value) => Math.abs(value - median)),
  );
}

function countPairs({ values, start, end }: Window, counts: (a: number, b: number) => boolean): number {
  let count = 0;
  for (let i = start + 1; i < end; i++) if (counts(values[i - 1]!, values[i]!)) count++;
  return count;
}

function isConstant({ values, start, end }: Window): boolean {
  for (let i = start + 1; i < end; i++) if (values[i] !== values[start]) return false;
  return true;
}

function lastChange({ timestampsMs, values, start, end }: Window, isRate: boolean): number | undefined {
  if (end - start < 2) return undefined;
  const [previous, last] = [values[end - 2]!, values[end - 1]!];
  // A counter that decreased was reset to 0.
  const change = isRate && last < previous ? last : last - previous;
  return isRate ? change / ((timestampsMs[end - 1]! - timestampsMs[end - 2]!) / 1_000) : change;
}

function slope(window: Window): number | undefined {
  // Times are relative to the first sample. Distances from the evaluation time could be large and lose precision.
  return regression(window, window.timestampsMs[window.start]!)?.slope;
}

function predicted(window: Window, { instantMs, parameters }: WindowCall): number | undefined {
  const line = regression(window, instantMs);
  return line === undefined ? undefined : line.slope * parameters[0]! + line.intercept;
}

/** Fits a least-squares line to the samples, and returns its slope per second and its value at `interceptMs`. */
function regression(
  window: Window,
  interceptMs: number,
): { readonly slope: number; readonly intercept: number } | undefined {
  const { values, start, end } = window;
  const count = end - start;
  if (count < 2) return undefined;
  const first = values[start]!;
  if (isConstant(window)) {
    return Number.isFinite(first)
      ? { slope: 0, intercept: first }
      : { slope: Number.NaN, intercept: Number.NaN };
  }
  sums.setToMomentsOf(window, interceptMs);
  const [x, y, xy, xx] = [sums.at(0), sums.at(1), sums.at(2), sums.at(3)];
  const gradient = (xy - (x * y) / count) / (xx - (x * x) / count);
  return { slope: gradient, intercept: y / count - (gradient * x) / count };
}

/** Holt's double exponential smoothing: the level at the last sample, with the trend taken into account. */
function smoothed({ values, start, end }: Window, { parameters }: WindowCall): number | undefined {
  const [levelFactor, trendFactor] = parameters as [number, number];
  checkFactor("smoothing", levelFactor);
  checkFactor("trend", trendFactor);
  if (end - start < 2) return undefined;
  let [previousLevel, level] = [0, values[start]!];
  let trend = values[start + 1]! - values[start]!;
  for (let i = start + 1; i < end; i++) {
    if (i > start + 1) trend = trendFactor * (level - previousLevel) + (1 - trendFactor) * trend;
    const next = levelFactor * values[i]! + (1 - levelFactor) * (level + trend);
    [previousLevel, level] = [level, next];
  }
  return level;
}

function checkFactor(name: string, factor: number): void {
  if (factor > 0 && factor < 1) return;
  throw new PromqlError(
    "PROMQL_FAILED",
    `invalid ${name} factor: expected more than 0 and less than 1, got ${factor}`,
  );
}
