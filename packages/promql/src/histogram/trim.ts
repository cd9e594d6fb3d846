import { boundsAt, fractionBelow, narrowedAtZero } from "./buckets.ts";
import { middleOf } from "./estimates.ts";
import { type Histogram, hasCustomBuckets } from "./histogram.ts";

/** Which observations a trim keeps. */
interface Cut {
  readonly limit: number;
  readonly keepsBelow: boolean;
}

/** The fraction of a bucket's observations that a trim keeps, and their estimated mean. */
type Kept = readonly [fraction: number, mean: number];

const nothing: Kept = [0, 0];

/** Evaluates `</` and `>/`. If any observation is removed, the sum is estimated from the remaining buckets. */
export function trimmed(histogram: Histogram, cut: Cut): Histogram {
  const { layout, resetHint } = histogram;
  let [count, sum, isChanged] = [0, 0, false];
  const trim = (
    before: number,
    { lower, upper }: { lower: number; upper: number },
    isLinear: boolean,
  ): number => {
    if (before === 0) return 0;
    const [fraction, mean] = keptOf(lower, upper, isLinear, cut);
    const after = fraction === 0 ? 0 : before * fraction;
    isChanged ||= fraction !== 1;
    count += after;
    sum += after * mean;
    return after;
  };
  const buckets = histogram.buckets.map((before, i) =>
    trim(before, boundsAt(layout, i), hasCustomBuckets(layout)),
  );
  const zeroBounds = narrowedAtZero(histogram, -layout.zeroThreshold, layout.zeroThreshold);
  // Prometheus removes a zero bucket without width in `</ 0`, although it keeps any other bucket that ends at the limit.
  if (layout.zeroThreshold === 0 && cut.limit === 0 && cut.keepsBelow && histogram.zeroCount > 0)
    return { layout, resetHint, count, sum, zeroCount: 0, buckets };
  const zeroCount = trim(histogram.zeroCount, zeroBounds, true);
  return isChanged ? { layout, resetHint, count, sum, zeroCount, buckets } : histogram;
}

function keptOf(lower: number, upper: number, isLinear: boolean, cut: Cut): Kept {
  const { limit, keepsBelow } = cut;
  if (keepsBelow ? upper <= limit : lower >= limit) return [1, meanOfWhole(lower, upper, isLinear)];
  if (!(lower < limit && limit < upper)) return nothing;
  // An unbounded bucket has its observations at its infinite end. The exception is a first bucket that can start at 0.
  if (lower === Number.NEGATIVE_INFINITY) {
    if (upper <= 0) return keepsBelow ? [1, limit] : nothing;
    return limit >= 0 && Number.isFinite(upper) ? keptOf(0, upper, true, cut) : nothing;
  }
  if (upper === Number.POSITIVE_INFINITY) return keepsBelow ? nothing : [1, limit];
  const below = fractionBelow(limit, lower, upper, isLinear);
  return keepsBelow
    ? [below, middleOf(lower, limit, isLinear)]
    : [1 - below, middleOf(limit, upper, isLinear)];
}

function meanOfWhole(lower: number, upper: number, isLinear: boolean): number {
  if (!Number.isFinite(upper)) return Number.isFinite(lower) ? lower : 0;
  if (!Number.isFinite(lower)) return upper > 0 ? upper / 2 : upper;
  return middleOf(lower, upper, isLinear);
}
