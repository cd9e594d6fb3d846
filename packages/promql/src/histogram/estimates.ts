/**
 * Estimates from the buckets of a native histogram. Observations are assumed to be spread evenly within a custom bucket and the zero
 * bucket, and evenly on a logarithmic scale within an exponential bucket.
 *
 * @see Prometheus 3 `promql/quantile.go`
 */
import { fractionBelow, type HistogramBucket, narrowedAtZero, populatedBuckets } from "./buckets.ts";
import { type Histogram, hasCustomBuckets } from "./histogram.ts";

/** Estimates the `share` quantile (0 to 1). Observations of NaN count as larger than all others. */
export function histogramQuantile(share: number, histogram: Histogram): number {
  if (share < 0) return Number.NEGATIVE_INFINITY;
  if (share > 1) return Number.POSITIVE_INFINITY;
  const { count: total, sum } = histogram;
  if (total === 0 || Number.isNaN(share)) return Number.NaN;
  // Counting from the nearer end loses less precision. Observations of NaN are in no bucket, so they rule out the upper end.
  const isFromTop = share >= 0.5 && !Number.isNaN(sum);
  const buckets = populatedBuckets(histogram);
  if (isFromTop) buckets.reverse();
  const rank = (isFromTop ? 1 - share : share) * total;
  let passed = 0;
  for (const bucket of buckets) {
    passed = Math.min(passed + bucket.count, Math.abs(total));
    if (passed >= rank)
      return valueIn(
        histogram,
        bucket,
        (isFromTop ? passed - rank : rank - (passed - bucket.count)) / bucket.count,
      );
  }
  if (Number.isNaN(sum)) return Number.NaN;
  return buckets.length === 0 ? 0 : valueIn(histogram, buckets.at(-1)!, 1);
}

/** Returns the value below which this fraction of a bucket's observations lies. */
function valueIn(histogram: Histogram, { lower, upper }: HistogramBucket, fraction: number): number {
  const between = (from: number, to: number): number => from + (to - from) * fraction;
  if (hasCustomBuckets(histogram.layout)) {
    if (lower === Number.NEGATIVE_INFINITY) return upper <= 0 ? upper : between(0, upper);
    return upper === Number.POSITIVE_INFINITY ? lower : between(lower, upper);
  }
  if (lower > 0) return 2 ** between(Math.log2(lower), Math.log2(upper));
  if (upper < 0) return -(2 ** between(Math.log2(-lower), Math.log2(-upper)));
  const narrowed = narrowedAtZero(histogram, lower, upper);
  return between(narrowed.lower, narrowed.upper);
}

/** Estimates the fraction of observations between `lower` and `upper`. */
export function histogramFraction(lower: number, upper: number, histogram: Histogram): number {
  if (histogram.count === 0 || Number.isNaN(lower) || Number.isNaN(upper)) return Number.NaN;
  if (lower >= upper) return 0;
  const buckets = populatedBuckets(histogram);
  const numbers = Number.isNaN(histogram.sum) ? countInBuckets(histogram) : histogram.count;
  const rankOf = (value: number): number => Math.min(numbers, countBelow(value, histogram, buckets));
  return (rankOf(upper) - rankOf(lower)) / histogram.count;
}

/** @returns +Inf for a value above all buckets */
function countBelow(value: number, histogram: Histogram, buckets: readonly HistogramBucket[]): number {
  let passed = 0;
  for (const bucket of buckets) {
    const hasZero = bucket.lower <= 0 && bucket.upper >= 0;
    const { lower, upper } = hasZero ? narrowedAtZero(histogram, bucket.lower, bucket.upper) : bucket;
    if (value <= lower) return passed;
    if (value < upper) {
      if (lower === Number.NEGATIVE_INFINITY) return bucket.count;
      return (
        passed +
        bucket.count * fractionBelow(value, lower, upper, hasZero || hasCustomBuckets(histogram.layout))
      );
    }
    passed += bucket.count;
  }
  return Number.POSITIVE_INFINITY;
}

/** Returns whether NaN was observed, which makes the sum NaN and is counted in no bucket. */
export function hasNanObservations(histogram: Histogram): boolean {
  return Number.isNaN(histogram.sum) && countInBuckets(histogram) < histogram.count;
}

function countInBuckets({ zeroCount, buckets }: Histogram): number {
  return buckets.reduce((sum, count) => sum + count, zeroCount);
}

/** Estimates the variance, assuming that all observations of a bucket are at its middle. */
export function histogramVariance(histogram: Histogram): number {
  const mean = histogram.sum / histogram.count;
  let squares = 0;
  for (const { lower, upper, count } of populatedBuckets(histogram)) {
    const isLinear = hasCustomBuckets(histogram.layout) || (lower <= 0 && upper >= 0);
    squares += count * (middleOf(lower, upper, isLinear) - mean) ** 2;
  }
  return squares / histogram.count;
}

/** Returns the arithmetic or the geometric mean of two bounds. */
export function middleOf(lower: number, upper: number, isLinear: boolean): number {
  return isLinear ? (lower + upper) / 2 : Math.sign(upper) * Math.sqrt(lower * upper);
}
