import {
  type BucketLayout,
  customBucketsSchema,
  type Histogram,
  type HistogramSample,
  histogramRuns,
  ResetHint,
} from "@mon/promql/histograms";
import { splitIntoParts } from "@mon/promql/internal";
import type { SampleInput } from "@mon/store";
import { partLabel } from "@mon/store/internal";
import fc from "fast-check";

/** Counts by bucket index. */
type Buckets = Readonly<Record<number, number>>;

interface HistogramOptions
  extends Partial<
    Pick<BucketLayout, "schema" | "zeroThreshold" | "customBounds"> & Omit<Histogram, "layout" | "buckets">
  > {
  readonly negative?: Buckets;
}

/** Builds a native histogram. By default its count is that of its buckets, and its sum is twice that. */
export function histogramOf(positive: Buckets, options: HistogramOptions = {}): Histogram {
  const {
    negative = {},
    customBounds = [],
    zeroThreshold = 0,
    zeroCount = 0,
    resetHint = ResetHint.unknown,
  } = options;
  const indexesOf = (side: Buckets): number[] =>
    Object.keys(side)
      .map(Number)
      .sort((a, b) => a - b);
  const [positiveIndexes, negativeIndexes] = [indexesOf(positive), indexesOf(negative)];
  const buckets = [
    ...positiveIndexes.map((index) => positive[index]!),
    ...negativeIndexes.map((index) => negative[index]!),
  ];
  const {
    schema = options.customBounds ? customBucketsSchema : 0,
    count = buckets.reduce((a, b) => a + b, zeroCount),
    sum = 2 * count,
  } = options;
  return {
    layout: { schema, zeroThreshold, customBounds, positiveIndexes, negativeIndexes },
    resetHint,
    count,
    sum,
    zeroCount,
    buckets,
  };
}

/** Returns the float samples under which a store keeps a histogram. */
export function partSamples(
  name: string,
  labels: Readonly<Record<string, string>>,
  histogram: Histogram,
): SampleInput[] {
  const parts = splitIntoParts(histogramRuns([{ timestampMs: 0, histogram }])[0]!);
  return Array.from(parts, ([part, [value]]) => ({
    name,
    labels: { ...labels, [partLabel]: part },
    value: value!,
  }));
}

/** Removes the empty buckets, which a store may add or drop. */
export function compacted({ timestampMs, histogram }: HistogramSample): HistogramSample {
  const { layout, buckets } = histogram;
  const positiveIndexes = layout.positiveIndexes.filter((_, i) => buckets[i] !== 0);
  const negativeIndexes = layout.negativeIndexes.filter(
    (_, i) => buckets[layout.positiveIndexes.length + i] !== 0,
  );
  return {
    timestampMs,
    histogram: {
      ...histogram,
      layout: { ...layout, positiveIndexes, negativeIndexes },
      buckets: buckets.filter((count) => count !== 0),
    },
  };
}

const anyCount = fc.oneof(
  { arbitrary: fc.nat(3), weight: 8 },
  fc.nat(),
  fc.integer({ min: 0, max: 2 ** 45 }),
  fc.nat(99).map((tenths) => tenths / 10),
);
const anyBuckets = (min: number, max: number) =>
  fc.dictionary(fc.integer({ min, max }).map(String), anyCount, { maxKeys: 6 });
const common = {
  sum: fc.oneof(fc.double(), fc.constantFrom(Number.NaN, -0, 0, -Infinity)),
  resetHint: fc.constantFrom(ResetHint.unknown, ResetHint.reset, ResetHint.gauge),
};

const anyHistogram = fc
  .oneof(
    fc.record({
      ...common,
      schema: fc.constantFrom(-4, 0, 8),
      zeroThreshold: fc.constantFrom(0, 2 ** -128, 0.001),
      zeroCount: anyCount,
      positive: anyBuckets(-6, 60),
      negative: anyBuckets(-3, 3),
    }),
    fc
      .subarray([-1.5, 0, 0.0001, 0.25, 1e9])
      .chain((bounds) =>
        fc.record({ ...common, customBounds: fc.constant(bounds), positive: anyBuckets(0, bounds.length) }),
      ),
  )
  .map(({ positive, ...options }) => histogramOf(positive, options));

/** Generates valid histograms of every kind, a minute apart. Each layout lasts for some samples, in which the counts grow. */
export function anyHistogramSamples(startMs: number): fc.Arbitrary<HistogramSample[]> {
  const times = (histogram: Histogram, factor: number): Histogram => {
    const [zeroCount, ...buckets] = [histogram.zeroCount, ...histogram.buckets].map(
      (count) => factor * count,
    );
    return {
      ...histogram,
      zeroCount: zeroCount!,
      buckets,
      count: buckets.reduce((a, b) => a + b, zeroCount!),
    };
  };
  return fc
    .array(fc.tuple(anyHistogram, fc.integer({ min: 1, max: 12 })), { minLength: 1, maxLength: 6 })
    .map((runs) =>
      runs
        .flatMap(([histogram, length]) => Array.from({ length }, (_, i) => times(histogram, i + 1)))
        .map((histogram, i) => ({ timestampMs: startMs + 60_000 * i, histogram })),
    );
}
