import type { Budget } from "../budget.ts";
import type { Span } from "../syntax/expression.ts";
import { parseNumber } from "../syntax/literals.ts";
import type { Annotations } from "./annotations.ts";
import { emptySeries, put, type SteppedSeries } from "./series.ts";

/** A cumulative bucket: `count` observations were at most `upperBound`. */
export interface Bucket {
  readonly upperBound: number;
  count: number;
}

/** The context in which histogram functions are evaluated. */
export interface HistogramContext {
  readonly count: number;
  readonly budget: Budget;
  readonly annotations: Annotations;
  /** The expression that produced the buckets, for the position in annotations. */
  readonly about: Span;
}

const boundLabel: ReadonlySet<string> = new Set(["le"]);
const boundPattern = /^[+-]?(?:inf|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)$/i;

/** Groups series into classic histograms, by the key of their labels other than `le`, the upper bound of their bucket. */
export function bucketSeries(
  series: readonly SteppedSeries[],
  { annotations, about }: HistogramContext,
): Map<string, SteppedSeries[]> {
  const bounded = series.filter(({ labels }) => {
    const bound = labels.get("le");
    if (boundPattern.test(bound)) return true;
    annotations.warn(
      `bucket label "le" is missing or has a malformed value of "${bound}" for metric name "${labels.get("__name__")}"`,
      about,
    );
    return false;
  });
  return Map.groupBy(bounded, ({ labels }) => labels.without(boundLabel).key);
}

/**
 * Computes a value for each classic histogram at each step.
 *
 * @param measure - receives the buckets sorted by bound, without duplicates, with monotonic counts, and ending in +Inf
 */
export async function ofHistograms(
  histograms: Iterable<readonly SteppedSeries[]>,
  measure: (buckets: readonly Bucket[], index: number) => number,
  { count, budget, annotations, about }: HistogramContext,
): Promise<SteppedSeries[]> {
  const results: SteppedSeries[] = [];
  for (const group of histograms) {
    const { labels } = group[0]!;
    const result = emptySeries(labels.without(new Set(["le", "__name__"])), count, budget);
    const bounds = group.map((one) => ({ ...one, upperBound: parseNumber(one.labels.get("le")) }));
    bounds.sort((a, b) => a.upperBound - b.upperBound || 0);
    for (let i = 0; i < count; i++) {
      const buckets = bucketsAt(bounds, i);
      if (buckets.length === 0) continue;
      if (makeMonotonic(buckets)) {
        annotations.inform(
          "input to histogram_quantile needed to be fixed for monotonicity (see https://prometheus.io/docs/prometheus/latest/" +
            `querying/functions/#histogram_quantile) for metric name "${labels.get("__name__")}"`,
          about,
        );
      }
      const isWhole = buckets.at(-1)!.upperBound === Number.POSITIVE_INFINITY;
      put(result, i, isWhole ? measure(buckets, i) : Number.NaN);
    }
    results.push(result);
    if (budget.shouldYield(count * group.length * 4)) await budget.yield();
  }
  return results;
}

function bucketsAt(
  bounds: readonly (SteppedSeries & { readonly upperBound: number })[],
  index: number,
): Bucket[] {
  const buckets: Bucket[] = [];
  for (const { upperBound, values, present } of bounds) {
    if (present[index] === 0) continue;
    const last = buckets.at(-1);
    // One bound may be written in several ways: 1 and 1.0.
    if (last?.upperBound === upperBound) last.count += values[index]!;
    else buckets.push({ upperBound, count: values[index]! });
  }
  return buckets;
}

/** Relative differences between counts up to this size are rounding errors from a different summation order. */
const roundingError = 1e-12;

/** Raises each count that is below the previous bucket's. Returns whether any correction exceeded a rounding error. */
function makeMonotonic(buckets: readonly Bucket[]): boolean {
  let isForced = false;
  let most = buckets[0]!.count;
  for (const bucket of buckets) {
    const difference = bucket.count - most;
    if (Math.abs(difference) > roundingError * Math.abs(bucket.count)) {
      if (difference > 0) most = bucket.count;
      else isForced = true;
    }
    bucket.count = most;
  }
  return isForced;
}

/** Estimates the `share` quantile (0 to 1), assuming that observations are spread evenly within each bucket. */
export function quantileOf(share: number, buckets: readonly Bucket[]): number {
  if (Number.isNaN(share)) return Number.NaN;
  if (share < 0) return Number.NEGATIVE_INFINITY;
  if (share > 1) return Number.POSITIVE_INFINITY;
  const total = buckets.at(-1)!.count;
  if (buckets.length < 2 || !(total > 0)) return Number.NaN;
  const rank = share * total;
  const index = buckets.findIndex(({ count }) => count >= rank);
  // The last bucket has no upper bound. The first has no lower bound, unless its upper bound is positive, when 0 is used.
  if (index === buckets.length - 1 || index < 0) return buckets.at(-2)!.upperBound;
  const { upperBound, count } = buckets[index]!;
  if (index === 0 && upperBound <= 0) return upperBound;
  const before = index === 0 ? { upperBound: 0, count: 0 } : buckets[index - 1]!;
  return (
    before.upperBound + (upperBound - before.upperBound) * ((rank - before.count) / (count - before.count))
  );
}

/** Estimates the fraction of observations between `lower` and `upper`. */
export function fractionOf(lower: number, upper: number, buckets: readonly Bucket[]): number {
  const total = buckets.at(-1)!.count;
  if (!(total > 0) || Number.isNaN(lower) || Number.isNaN(upper)) return Number.NaN;
  return lower >= upper ? 0 : (countBelow(upper, buckets) - countBelow(lower, buckets)) / total;
}

function countBelow(value: number, buckets: readonly Bucket[]): number {
  if (value === Number.POSITIVE_INFINITY) return buckets.at(-1)!.count;
  if (value === Number.NEGATIVE_INFINITY) return 0;
  const index = buckets.findIndex(({ upperBound }) => upperBound > value);
  const { upperBound, count } = buckets[index]!;
  const before =
    index === 0
      ? { upperBound: upperBound > 0 ? 0 : Number.NEGATIVE_INFINITY, count: 0 }
      : buckets[index - 1]!;
  if (value <= before.upperBound) return before.count;
  // An unbounded bucket cannot be interpolated, so its observations are assumed to lie at its infinite end.
  if (before.upperBound === Number.NEGATIVE_INFINITY) return count;
  if (upperBound === Number.POSITIVE_INFINITY) return before.count;
  return (
    before.count + (count - before.count) * ((value - before.upperBound) / (upperBound - before.upperBound))
  );
}
