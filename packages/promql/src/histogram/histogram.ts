/** The schema of histograms whose buckets have explicit bounds. */
export const customBucketsSchema = -53;

/** What is known about a counter reset since the previous sample. The numbers are those of Prometheus's remote write protocol. */
export const ResetHint = { unknown: 0, reset: 1, noReset: 2, gauge: 3 } as const;
export type ResetHint = (typeof ResetHint)[keyof typeof ResetHint];

/** The buckets of a native histogram, without their counts. Histograms with the same buckets should share one object. */
export interface BucketLayout {
  /**
   * From -4 to 8 for exponential buckets, where bucket i ends at 2^(i × 2^-schema), or {@link customBucketsSchema}, where it ends at
   * `customBounds[i]`.
   */
  readonly schema: number;
  /** The zero bucket counts the observations from `-zeroThreshold` to `zeroThreshold`. It is 0 with custom buckets. */
  readonly zeroThreshold: number;
  /** The ascending upper bounds of custom buckets, without the final +Inf. Empty for exponential buckets. */
  readonly customBounds: readonly number[];
  /** The ascending indexes of the positive or custom buckets that have a count. The count may be 0. */
  readonly positiveIndexes: readonly number[];
  /** The ascending indexes of the negative buckets that have a count. They mirror the positive buckets. */
  readonly negativeIndexes: readonly number[];
}

/**
 * The value of a native histogram. It is immutable, and survives a structured clone.
 *
 * @see https://prometheus.io/docs/specs/native_histograms/
 */
export interface Histogram {
  readonly layout: BucketLayout;
  readonly resetHint: ResetHint;
  readonly count: number;
  readonly sum: number;
  readonly zeroCount: number;
  /** The count of each of the layout's positive buckets, followed by those of its negative buckets. They are not cumulative. */
  readonly buckets: readonly number[];
}

/** A histogram and its timestamp in milliseconds since the Unix epoch. */
export interface HistogramSample {
  readonly timestampMs: number;
  readonly histogram: Histogram;
}

export function hasCustomBuckets({ schema }: BucketLayout): boolean {
  return schema === customBucketsSchema;
}

/** Returns whether two layouts define the same bucket bounds. They may list different buckets. */
export function haveSameBounds(a: BucketLayout, b: BucketLayout): boolean {
  return (
    a.schema === b.schema && a.zeroThreshold === b.zeroThreshold && areEqual(a.customBounds, b.customBounds)
  );
}

/** Returns whether the counts of two histograms with these layouts correspond position by position. */
export function isSameLayout(a: BucketLayout, b: BucketLayout): boolean {
  return (
    a === b ||
    (haveSameBounds(a, b) &&
      areEqual(a.positiveIndexes, b.positiveIndexes) &&
      areEqual(a.negativeIndexes, b.negativeIndexes))
  );
}

function areEqual(a: readonly number[], b: readonly number[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Describes the problem if the buckets do not add up to the count. Only a histogram that was sent with integers must pass. */
export function observationsProblem({
  count,
  sum,
  zeroCount,
  buckets,
}: Omit<Histogram, "layout" | "resetHint">): string | undefined {
  const observed = buckets.reduce((total, bucket) => total + bucket, zeroCount);
  // An observation of NaN is counted, but is in no bucket.
  if (!Number.isSafeInteger(count) || (Number.isNaN(sum) ? observed <= count : observed === count))
    return undefined;
  return `the buckets hold ${observed} observations, but the count is ${count}`;
}
