import type { Reduction } from "@mon/store/internal";
import { isStaleMarker } from "./stale-marker.ts";
import { Means, Sums } from "./sums.ts";
import type { Window } from "./window.ts";

/** The names of all window aggregations. */
export const aggregations = [
  "avg",
  "min",
  "max",
  "sum",
  "count",
  "last",
  "first",
  "rate",
  "increase",
] as const;

/**
 * An aggregation over the samples of a window, like Prometheus's `avg_over_time` or `min_over_time`. `rate` and `increase`
 * are for counters.
 */
export type Aggregation = (typeof aggregations)[number];

/** A function of a non-empty window. */
export interface WindowFunction {
  /** @returns undefined when the window has too few samples */
  readonly apply: (window: Window) => number | undefined;
  /** Which samples the function needs from a reduction. */
  readonly keep: Reduction["keep"];
}

/** The implementation of each aggregation. Callers must remove stale markers from the samples first. */
export const aggregationFunctions: Readonly<Record<Aggregation, WindowFunction>> = {
  avg: { keep: "sum", apply: mean },
  min: { keep: "min", apply: (window) => window.values[indexOfMost(window, (a, b) => a < b)] },
  max: { keep: "max", apply: (window) => window.values[indexOfMost(window, (a, b) => a > b)] },
  sum: { keep: "sum", apply: sum },
  count: { keep: "ends", apply: ({ count }) => count },
  last: { keep: "ends", apply: ({ values, end }) => values[end - 1] },
  first: { keep: "ends", apply: ({ values, start }) => values[start] },
  rate: { keep: "counter", apply: (window) => extrapolated(window, true, window.rangeMs / 1_000) },
  increase: { keep: "counter", apply: (window) => extrapolated(window, true) },
};

/** The last value of a window, unless a stale marker has ended the series: Prometheus's instant vector selector. */
export function lastValue({ values, end }: Window): number | undefined {
  return isStaleMarker(values, end - 1) ? undefined : values[end - 1];
}

const sums = new Sums(1);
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

/** Returns the index of the minimum or maximum, as defined by `wins`. Any number beats NaN. */
export function indexOfMost({ values, start, end }: Window, wins: (a: number, b: number) => boolean): number {
  let most = start;
  for (let i = start + 1; i < end; i++) {
    if (wins(values[i]!, values[most]!) || Number.isNaN(values[most])) most = i;
  }
  return most;
}

/** Corrects `change` for counter resets, by adding the counter's value before each reset. */
export function withResets({ values, start, end }: Window, change: number): number {
  let total = change;
  for (let i = start + 1; i < end; i++) if (values[i]! < values[i - 1]!) total += values[i - 1]!;
  return total;
}

/**
 * Returns the change of the value in the window, extrapolated to the window's edges. An edge that is more than 1.1 times
 * the mean sample interval away is extrapolated by only half an interval. A counter is never extrapolated below 0.
 *
 * @param divisor - for a rate, the length of the window in seconds
 * @see Prometheus 3 `promql/functions.go`, `extrapolatedRate`
 */
export function extrapolated(window: Window, isCounter: boolean, divisor = 1): number | undefined {
  const { values, start, end } = window;
  if (end - start < 2) return undefined;
  const first = values[start]!;
  const difference = values[end - 1]! - first;
  const change = isCounter ? withResets(window, difference) : difference;
  const spansToZero = isCounter && change > 0 && first >= 0 ? first / change : Number.POSITIVE_INFINITY;
  return change * extrapolationFactor(window, spansToZero, divisor);
}

/**
 * Returns the factor by which {@link extrapolated} multiplies the change in a window of at least two samples. It reads no values.
 *
 * @param spansToZero - how long before the first sample a counter would have been 0, as a multiple of the time between the first and
 *   the last sample. From 1.1 on it has no effect.
 */
export function extrapolationFactor(window: Window, spansToZero: number, divisor: number): number {
  const { timestampsMs, start, end, count, fromMs, toMs } = window;
  const firstMs = timestampsMs[start]!;
  const lastMs = timestampsMs[end - 1]!;
  return factorOfSpan(firstMs - fromMs, lastMs - firstMs, toMs - lastMs, count, spansToZero, divisor);
}

/**
 * Computes {@link extrapolationFactor} from the three parts of a window: before its first sample, from the first to the last, and
 * after the last.
 */
export function factorOfSpan(
  beforeMs: number,
  sampledMs: number,
  afterMs: number,
  count: number,
  spansToZero: number,
  divisor: number,
): number {
  const sampledSeconds = sampledMs / 1_000;
  const meanDistance = sampledSeconds / (count - 1);
  const reach = meanDistance * 1.1;
  let secondsToStart = beforeMs / 1_000;
  if (secondsToStart >= reach) secondsToStart = meanDistance / 2;
  if (spansToZero !== Number.POSITIVE_INFINITY)
    secondsToStart = Math.min(secondsToStart, sampledSeconds * spansToZero);
  let secondsToEnd = afterMs / 1_000;
  if (secondsToEnd >= reach) secondsToEnd = meanDistance / 2;
  return (sampledSeconds + secondsToStart + secondsToEnd) / sampledSeconds / divisor;
}
