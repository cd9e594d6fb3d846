import { type BucketLayout, customBucketsSchema, type Histogram } from "@mon/promql/histograms";
import type { HistogramFault } from "./histogram-series.ts";

/** The exponential schemas. Prometheus reserves those up to `reducibleMax` for higher resolutions. */
const schemas = { min: -4, max: 8, reducibleMax: 52 } as const;
/** Each part repeats the labels, and all parts must fit into one fragment. */
const fragmentBytesMax = 2_097_152;

/** Merges neighbouring buckets of a histogram whose resolution is higher than PromQL supports. */
export function withSupportedSchema(histogram: Histogram): Histogram {
  const { layout } = histogram;
  if (layout.schema <= schemas.max || layout.schema > schemas.reducibleMax) return histogram;
  const buckets: number[] = [];
  let next = 0;
  const merged = (indexes: readonly number[]): number[] => {
    const result: number[] = [];
    for (const index of indexes) {
      const target = Math.floor((index - 1) / 2 ** (layout.schema - schemas.max)) + 1;
      if (result.at(-1) !== target) {
        result.push(target);
        buckets.push(0);
      }
      buckets[buckets.length - 1]! += histogram.buckets[next++]!;
    }
    return result;
  };
  const [positiveIndexes, negativeIndexes] = [merged(layout.positiveIndexes), merged(layout.negativeIndexes)];
  return {
    ...histogram,
    layout: { ...layout, schema: schemas.max, positiveIndexes, negativeIndexes },
    buckets,
  };
}

/**
 * Validates a histogram as Prometheus does, and applies the limit on buckets.
 *
 * @param seriesBytes - the encoded size of its name and labels
 */
export function checkHistogram(
  histogram: Histogram,
  bucketsMax: number,
  seriesBytes: number,
): HistogramFault | undefined {
  const { layout, buckets } = histogram;
  const count = Math.max(buckets.length, layout.customBounds.length + 1);
  if (count > bucketsMax) {
    const message = `expected at most ${bucketsMax} buckets, got ${count}: lower the resolution, or raise limits.histogramBucketsMax`;
    return { reason: "too_many_buckets", message };
  }
  if ((buckets.length + layout.customBounds.length) * seriesBytes > fragmentBytesMax) {
    const message = `${count} buckets are too many for a series with ${seriesBytes} bytes of labels: lower the resolution, or shorten the labels`;
    return { reason: "too_many_buckets", message };
  }
  const message =
    (layout.schema === customBucketsSchema ? customProblem(histogram) : exponentialProblem(layout)) ??
    countsProblem(histogram);
  return message === undefined ? undefined : { reason: "histogram_invalid", message };
}

function exponentialProblem({
  schema,
  zeroThreshold,
  customBounds,
  positiveIndexes,
  negativeIndexes,
}: BucketLayout): string | undefined {
  if (!Number.isInteger(schema) || schema < schemas.min || schema > schemas.max)
    return `expected a schema from ${schemas.min} to ${schemas.reducibleMax}, or ${customBucketsSchema}, got ${schema}`;
  if (customBounds.length > 0) return `custom bounds need the schema ${customBucketsSchema}, got ${schema}`;
  if (!(zeroThreshold >= 0)) return `expected a zero threshold of at least 0, got ${zeroThreshold}`;
  // These buckets hold the smallest positive number and infinity.
  const [min, max] = [Math.floor(-1_074 * 2 ** schema), 1_024 * 2 ** schema + 1];
  return indexesProblem(positiveIndexes, min, max) ?? indexesProblem(negativeIndexes, min, max);
}

function customProblem({ layout, zeroCount }: Histogram): string | undefined {
  const { customBounds, zeroThreshold, positiveIndexes, negativeIndexes } = layout;
  if (zeroCount !== 0 || zeroThreshold !== 0 || negativeIndexes.length > 0)
    return "a histogram with custom buckets must have neither a zero bucket nor negative buckets";
  const odd = customBounds.find((bound, i) => !(bound < (customBounds[i + 1] ?? Number.POSITIVE_INFINITY)));
  if (odd !== undefined)
    return `expected custom bounds that ascend and are less than +Inf, got ${customBounds.join(", ").slice(0, 128)}`;
  return indexesProblem(positiveIndexes, 0, customBounds.length);
}

function indexesProblem(indexes: readonly number[], min: number, max: number): string | undefined {
  let least = min;
  for (const index of indexes) {
    if (!Number.isInteger(index) || index < least || index > max)
      return `expected ascending bucket indexes from ${min} to ${max}, got ${index}`;
    least = index + 1;
  }
  return undefined;
}

function countsProblem({ count, zeroCount, buckets }: Histogram): string | undefined {
  const isNegative = (value: number): boolean => value < 0;
  const negative = [count, zeroCount].find(isNegative) ?? buckets.find(isNegative);
  return negative === undefined ? undefined : `expected counts of at least 0, got ${negative}`;
}
