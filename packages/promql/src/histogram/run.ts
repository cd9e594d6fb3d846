import {
  type BucketLayout,
  type Histogram,
  type HistogramSample,
  isSameLayout,
  type ResetHint,
} from "./histogram.ts";

/** Consecutive histograms of a series that have the same layout, in columns. Every column has one entry for each timestamp. */
export interface HistogramRun {
  readonly layout: BucketLayout;
  /** At least one. Integer milliseconds since the Unix epoch, strictly ascending. */
  readonly timestampsMs: Float64Array;
  /** Values of {@link ResetHint}. A source must report `noReset` only if it knows that no sample before this one is missing. */
  readonly resetHints: Uint8Array;
  readonly counts: Float64Array;
  readonly sums: Float64Array;
  readonly zeroCounts: Float64Array;
  /** One column for each bucket, in the order of {@link Histogram.buckets}. */
  readonly buckets: readonly Float64Array[];
}

/** Copies one histogram out of a run. */
export function histogramAt(run: HistogramRun, index: number): Histogram {
  return {
    layout: run.layout,
    resetHint: run.resetHints[index] as ResetHint,
    count: run.counts[index]!,
    sum: run.sums[index]!,
    zeroCount: run.zeroCounts[index]!,
    buckets: run.buckets.map((column) => column[index]!),
  };
}

/** Yields the histograms of some runs in order. */
export function* histogramSamples(runs: readonly HistogramRun[] = []): Generator<HistogramSample> {
  for (const run of runs) {
    for (let i = 0; i < run.timestampsMs.length; i++)
      yield { timestampMs: run.timestampsMs[i]!, histogram: histogramAt(run, i) };
  }
}

/** Converts samples with ascending timestamps to runs. */
export function histogramRuns(samples: readonly HistogramSample[]): HistogramRun[] {
  const runs: HistogramRun[] = [];
  for (let start = 0, end = 0; start < samples.length; start = end) {
    const { layout } = samples[start]!.histogram;
    while (end < samples.length && isSameLayout(layout, samples[end]!.histogram.layout)) end++;
    runs.push(runOf(samples.slice(start, end)));
  }
  return runs;
}

function runOf(samples: readonly HistogramSample[]): HistogramRun {
  const { length } = samples;
  const { layout, buckets } = samples[0]!.histogram;
  const numbers = new Float64Array((4 + buckets.length) * length);
  const column = (index: number) => numbers.subarray(index * length, (index + 1) * length);
  const run = {
    layout,
    timestampsMs: column(0),
    resetHints: new Uint8Array(length),
    counts: column(1),
    sums: column(2),
    zeroCounts: column(3),
    buckets: buckets.map((_, bucket) => column(4 + bucket)),
  };
  for (const [i, { timestampMs, histogram }] of samples.entries()) {
    run.timestampsMs[i] = timestampMs;
    run.resetHints[i] = histogram.resetHint;
    run.counts[i] = histogram.count;
    run.sums[i] = histogram.sum;
    run.zeroCounts[i] = histogram.zeroCount;
    for (let bucket = 0; bucket < buckets.length; bucket++)
      run.buckets[bucket]![i] = histogram.buckets[bucket]!;
  }
  return run;
}
