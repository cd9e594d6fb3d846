import { type BucketLayout, type Histogram, hasCustomBuckets } from "./histogram.ts";

/** A bucket with its bounds. */
export interface HistogramBucket {
  readonly lower: number;
  readonly upper: number;
  readonly includesLower: boolean;
  readonly includesUpper: boolean;
  readonly count: number;
}

/** The growth factors 2^(2^-schema) of the schemas 1 to 8, rounded as Go's `math.Exp2` rounds them. */
const growthFactors = [
  // biome-ignore lint/suspicious/noApproximativeNumericConstant: Go's value differs from Math.SQRT2 in the last bit.
  1.414213562373095,
  1.189207115002721, 1.0905077326652577, 1.0442737824274138, 1.0218971486541166, 1.0108892860517005,
  1.0054299011128027, 1.0027112750502025,
];
const schemaMax = growthFactors.length;

/** The bounds of the highest schema from 1 to below 2. Multiplying in this order gives Prometheus's bounds to the last bit. */
const mantissas = growthFactors.reduce(
  (bounds, factor) => bounds.flatMap((bound) => [bound, bound * factor]),
  [1],
);

/** Returns the upper bound of the positive or custom bucket with this index, which is the lower bound of the next one. */
export function upperBound(layout: BucketLayout, index: number): number {
  if (hasCustomBuckets(layout))
    return index < 0 ? Number.NEGATIVE_INFINITY : (layout.customBounds[index] ?? Number.POSITIVE_INFINITY);
  const finest = index * (1 << (schemaMax - layout.schema));
  const exponent = Math.floor(finest / mantissas.length);
  const mantissa = mantissas[finest - exponent * mantissas.length]!;
  // The bucket after the largest finite number counts infinite observations.
  return exponent === 1_024 && mantissa === 1 ? Number.MAX_VALUE : mantissa * 2 ** exponent;
}

/** Returns the bounds of the bucket at a position of {@link Histogram.buckets}. */
export function boundsAt(
  layout: BucketLayout,
  position: number,
): { readonly lower: number; readonly upper: number } {
  const { positiveIndexes, negativeIndexes } = layout;
  const isPositive = position < positiveIndexes.length;
  const index = isPositive ? positiveIndexes[position]! : negativeIndexes[position - positiveIndexes.length]!;
  const inner = upperBound(layout, index - 1);
  const outer = upperBound(layout, index);
  return { lower: isPositive ? inner : -outer, upper: isPositive ? outer : -inner };
}

/** Lists the buckets whose count is not 0, in ascending order. A bucket that overlaps the zero bucket starts where that ends. */
export function populatedBuckets({ layout, zeroCount, buckets }: Histogram): HistogramBucket[] {
  const { zeroThreshold, positiveIndexes } = layout;
  const populated: HistogramBucket[] = [];
  const add = (position: number): void => {
    const count = buckets[position]!;
    if (count === 0) return;
    const { lower, upper } = boundsAt(layout, position);
    const isPositive = position < positiveIndexes.length;
    populated.push({
      lower: lower > 0 ? Math.max(lower, zeroThreshold) : lower,
      upper: upper < 0 ? Math.min(upper, -zeroThreshold) : upper,
      includesLower: !isPositive || lower === Number.NEGATIVE_INFINITY,
      includesUpper: isPositive,
      count,
    });
  };
  for (let position = buckets.length - 1; position >= positiveIndexes.length; position--) add(position);
  if (zeroCount > 0)
    populated.push({
      lower: -zeroThreshold,
      upper: zeroThreshold,
      includesLower: true,
      includesUpper: true,
      count: zeroCount,
    });
  for (let position = 0; position < positiveIndexes.length; position++) add(position);
  return populated;
}

/** Narrows the bounds of a bucket that contains 0 to one side, if all other observations are on that side. */
export function narrowedAtZero(
  { layout, buckets }: Histogram,
  lower: number,
  upper: number,
): { readonly lower: number; readonly upper: number } {
  const { length } = layout.positiveIndexes;
  const hasPositive = buckets.some((count, position) => count !== 0 && position < length);
  const hasNegative = buckets.some((count, position) => count !== 0 && position >= length);
  return { lower: hasPositive && !hasNegative ? 0 : lower, upper: hasNegative && !hasPositive ? 0 : upper };
}

/** Returns the fraction of a bucket's observations that are below a value within it, on a linear or a logarithmic scale. */
export function fractionBelow(value: number, lower: number, upper: number, isLinear: boolean): number {
  if (isLinear) return (value - lower) / (upper - lower);
  const from = Math.log2(Math.abs(lower));
  return (Math.log2(Math.abs(value)) - from) / (Math.log2(Math.abs(upper)) - from);
}
