import type { Reduction } from "@mon/store";
import { PromqlError } from "../errors.ts";
import { quantile } from "./quantile.ts";
import { Means, Sums } from "./sums.ts";

/** The samples of one series that a range selector has at an instant: those after `fromMs`, up to `toMs`. */
export interface Window {
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** Index of the first sample. */
  readonly start: number;
  /** Index after the last sample; more than `start`. */
  readonly end: number;
  /** How many samples that is: more than these entries, after a reduction. */
  readonly count: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** The instant that is evaluated. */
  readonly instantMs: number;
  /** The function's other arguments at that instant. */
  readonly parameters: readonly number[];
}

/** What a function makes of a window; undefined when it has too few samples. */
export type WindowFunction = (window: Window) => number | undefined;

/** Functions of range vectors; those that look at all of a series at once are elsewhere. */
export const windowFunctions: ReadonlyMap<string, WindowFunction> = new Map<string, WindowFunction>([
  ["avg_over_time", mean],
  ["changes", (window) => countPairs(window, (a, b) => a !== b && !(Number.isNaN(a) && Number.isNaN(b)))],
  ["count_over_time", ({ count }) => count],
  ["delta", (window) => extrapolated(window, false)],
  ["deriv", slope],
  ["double_exponential_smoothing", smoothed],
  ["first_over_time", ({ values, start }) => values[start]],
  ["holt_winters", smoothed],
  ["idelta", (window) => lastChange(window, false)],
  ["increase", (window) => extrapolated(window, true)],
  ["irate", (window) => lastChange(window, true)],
  ["last_over_time", ({ values, end }) => values[end - 1]],
  ["mad_over_time", medianDeviation],
  ["max_over_time", (window) => window.values[indexOfMost(window, (a, b) => a > b)]],
  ["min_over_time", (window) => window.values[indexOfMost(window, (a, b) => a < b)]],
  ["predict_linear", predicted],
  ["present_over_time", () => 1],
  [
    "quantile_over_time",
    ({ values, start, end, parameters }) => quantile(parameters[0]!, values.subarray(start, end)),
  ],
  ["rate", rate],
  ["resets", (window) => countPairs(window, (a, b) => b < a)],
  ["stddev_over_time", (window) => Math.sqrt(variance(window))],
  ["stdvar_over_time", variance],
  ["sum_over_time", sum],
  ["ts_of_first_over_time", ({ timestampsMs, start }) => timestampsMs[start]! / 1_000],
  ["ts_of_last_over_time", ({ timestampsMs, end }) => timestampsMs[end - 1]! / 1_000],
  ["ts_of_max_over_time", (window) => window.timestampsMs[indexOfMost(window, (a, b) => a >= b)]! / 1_000],
  ["ts_of_min_over_time", (window) => window.timestampsMs[indexOfMost(window, (a, b) => a <= b)]! / 1_000],
]);

/** What is needed of a window's samples by the functions that do not need all. */
export const windowNeeds: ReadonlyMap<string, Reduction["keep"]> = new Map([
  ["avg_over_time", "sum"],
  ["count_over_time", "ends"],
  ["delta", "ends"],
  ["first_over_time", "ends"],
  ["increase", "counter"],
  ["last_over_time", "ends"],
  ["max_over_time", "max"],
  ["min_over_time", "min"],
  ["present_over_time", "ends"],
  ["rate", "counter"],
  ["sum_over_time", "sum"],
]);

const sums = new Sums(4);
const means = new Means(1);

function sum({ values, start, end }: Window): number {
  sums.setToSumOf(0, values, start, end);
  return sums.at(0);
}

function mean({ values, start, end, count }: Window): number {
  sums.setToSumOf(0, values, start, end);
  const quotient = sums.quotient(0, count);
  if (Number.isFinite(quotient)) return quotient;
  // The sum may have overflowed where the mean does not.
  means.reset(0);
  for (let i = start; i < end; i++) means.add(0, values[i]!);
  return means.at(0) * ((end - start) / count);
}

/** Welford's method, which does not subtract two large sums from each other. */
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

/** Half of the samples are no farther from their median than this. */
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

/** The sample that wins over all others; NaN loses against every number. */
function indexOfMost({ values, start, end }: Window, wins: (a: number, b: number) => boolean): number {
  let most = start;
  for (let i = start + 1; i < end; i++) {
    if (wins(values[i]!, values[most]!) || Number.isNaN(values[most])) most = i;
  }
  return most;
}

function lastChange({ timestampsMs, values, start, end }: Window, isRate: boolean): number | undefined {
  if (end - start < 2) return undefined;
  const [previous, last] = [values[end - 2]!, values[end - 1]!];
  // A counter that fell has begun at 0 again.
  const change = isRate && last < previous ? last : last - previous;
  return isRate ? change / ((timestampsMs[end - 1]! - timestampsMs[end - 2]!) / 1_000) : change;
}

function rate(window: Window): number | undefined {
  return extrapolated(window, true, (window.toMs - window.fromMs) / 1_000);
}

/**
 * By how much the value changed in the window, as if it had gone on like this up to edges that are about as near as samples are to
 * each other, else half that distance; a counter is not taken to have been below 0.
 *
 * @param divisor - the window's seconds for a rate
 * @see Prometheus 3 `promql/functions.go`, `extrapolatedRate`
 */
function extrapolated(
  { timestampsMs, values, start, end, count, fromMs, toMs }: Window,
  isCounter: boolean,
  divisor = 1,
): number | undefined {
  if (end - start < 2) return undefined;
  const first = values[start]!;
  let change = values[end - 1]! - first;
  if (isCounter) {
    for (let i = start + 1; i < end; i++) if (values[i]! < values[i - 1]!) change += values[i - 1]!;
  }
  const sampledSeconds = (timestampsMs[end - 1]! - timestampsMs[start]!) / 1_000;
  const meanDistance = sampledSeconds / (count - 1);
  const reach = meanDistance * 1.1;
  let secondsToStart = (timestampsMs[start]! - fromMs) / 1_000;
  if (secondsToStart >= reach) secondsToStart = meanDistance / 2;
  if (isCounter && change > 0 && first >= 0) {
    secondsToStart = Math.min(secondsToStart, sampledSeconds * (first / change));
  }
  let secondsToEnd = (toMs - timestampsMs[end - 1]!) / 1_000;
  if (secondsToEnd >= reach) secondsToEnd = meanDistance / 2;
  return change * ((sampledSeconds + secondsToStart + secondsToEnd) / sampledSeconds / divisor);
}

function slope(window: Window): number | undefined {
  // Distances from the first sample: those from the instant evaluated may be large, and lose digits.
  return regression(window, window.timestampsMs[window.start]!)?.slope;
}

function predicted(window: Window): number | undefined {
  const line = regression(window, window.instantMs);
  return line === undefined ? undefined : line.slope * window.parameters[0]! + line.intercept;
}

/** The straight line that is nearest to the samples by least squares, with its value at an instant. */
function regression(
  { timestampsMs, values, start, end }: Window,
  interceptMs: number,
): { readonly slope: number; readonly intercept: number } | undefined {
  const count = end - start;
  if (count < 2) return undefined;
  const first = values[start]!;
  if (countPairs({ values, start, end } as Window, (a, b) => a !== b) === 0) {
    return Number.isFinite(first)
      ? { slope: 0, intercept: first }
      : { slope: Number.NaN, intercept: Number.NaN };
  }
  for (let i = 0; i < 4; i++) sums.reset(i);
  for (let i = start; i < end; i++) {
    const [x, y] = [(timestampsMs[i]! - interceptMs) / 1_000, values[i]!];
    sums.add(0, x);
    sums.add(1, y);
    sums.add(2, x * y);
    sums.add(3, x * x);
  }
  const [x, y, xy, xx] = [sums.at(0), sums.at(1), sums.at(2), sums.at(3)];
  const gradient = (xy - (x * y) / count) / (xx - (x * x) / count);
  return { slope: gradient, intercept: y / count - (gradient * x) / count };
}

/** Holt's double exponential smoothing: the level at the last sample, with the trend taken into account. */
function smoothed({ values, start, end, parameters }: Window): number | undefined {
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
