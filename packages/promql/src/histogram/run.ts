import type { RunSamples } from "@mon/store/internal";
import { firstAfter } from "../window/cursor.ts";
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
  /** Values of {@link ResetHint}. The engine does not rely on `noReset`, because samples may be missing. */
  readonly resetHints: Uint8Array;
  readonly counts: Float64Array;
  readonly sums: Float64Array;
  readonly zeroCounts: Float64Array;
  /** One column for each bucket, in the order of {@link Histogram.buckets}. */
  readonly buckets: readonly Float64Array[];
}

/** Copies one histogram out of a run. */
export function histogramAt(
  run: HistogramRun,
  index: number,
  resetHint = run.resetHints[index] as ResetHint,
): Histogram {
  const buckets = new Array<number>(run.buckets.length);
  for (let i = 0; i < buckets.length; i++) buckets[i] = run.buckets[i]![index]!;
  return {
    layout: run.layout,
    resetHint,
    count: run.counts[index]!,
    sum: run.sums[index]!,
    zeroCount: run.zeroCounts[index]!,
    buckets,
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

/** Allocates a run whose columns share one buffer. */
function emptyRun(layout: BucketLayout, length: number): HistogramRun {
  const buckets = [...layout.positiveIndexes, ...layout.negativeIndexes];
  const numbers = new Float64Array((4 + buckets.length) * length);
  const column = (index: number) => numbers.subarray(index * length, (index + 1) * length);
  return {
    layout,
    timestampsMs: column(0),
    resetHints: new Uint8Array(length),
    counts: column(1),
    sums: column(2),
    zeroCounts: column(3),
    buckets: buckets.map((_, bucket) => column(4 + bucket)),
  };
}

function runOf(samples: readonly HistogramSample[]): HistogramRun {
  const { layout, buckets } = samples[0]!.histogram;
  const run = emptyRun(layout, samples.length);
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

/** Returns the number of histograms in some runs. */
export function histogramsIn(runs: readonly HistogramRun[] | undefined): number {
  return runs?.reduce((sum, { counts }) => sum + counts.length, 0) ?? 0;
}

/** Returns how many timestamps, counts and sums some runs hold. */
export function numbersIn(runs: readonly HistogramRun[]): number {
  return runs.reduce((sum, { counts, buckets }) => sum + (4 + buckets.length) * counts.length, 0);
}

/** The approximate memory of a typed array without its contents. */
const columnBytes = 100;

/** Returns the approximate memory of some runs. */
export function runBytes(runs: readonly HistogramRun[] | undefined): number {
  return (
    runs?.reduce((sum, { buckets }) => sum + columnBytes * (5 + buckets.length), 8 * numbersIn(runs)) ?? 0
  );
}

/** Copies the histograms in (afterMs, untilMs]. The columns of each copy share a buffer that holds nothing else. */
export function copyRuns(
  runs: readonly HistogramRun[],
  afterMs: number = Number.NEGATIVE_INFINITY,
  untilMs: number = Number.POSITIVE_INFINITY,
): HistogramRun[] {
  return runs.flatMap((run) => {
    const start = firstAfter(run.timestampsMs, afterMs, 0, 0);
    const end = firstAfter(run.timestampsMs, untilMs, start, run.counts.length);
    if (start === end) return [];
    const copy = emptyRun(run.layout, end - start);
    const from = columnsOf(run);
    for (const [i, column] of columnsOf(copy).entries()) column.set(from[i]!.subarray(start, end));
    return [copy];
  });
}

/** Concatenates the runs of two consecutive ranges. The runs at which they meet become one if their layouts are equal. */
export function joinRuns(
  first: readonly HistogramRun[] = [],
  second: readonly HistogramRun[] = [],
): HistogramRun[] {
  const [a, b] = [first.at(-1), second[0]];
  if (a === undefined || b === undefined || !isSameLayout(a.layout, b.layout)) return [...first, ...second];
  const joined = emptyRun(a.layout, a.counts.length + b.counts.length);
  const [ofA, ofB] = [columnsOf(a), columnsOf(b)];
  for (const [i, column] of columnsOf(joined).entries()) {
    column.set(ofA[i]!);
    column.set(ofB[i]!, a.counts.length);
  }
  return [...first.slice(0, -1), joined, ...second.slice(1)];
}

function columnsOf(run: HistogramRun): (Float64Array | Uint8Array)[] {
  return [run.timestampsMs, run.resetHints, run.counts, run.sums, run.zeroCounts, ...run.buckets];
}

/** Copies the floats of a series, except those that have the timestamp of one of its histograms. */
export function withoutTimestamps(
  { timestampsMs, values, skipped }: RunSamples,
  histograms: readonly Pick<RunSamples, "timestampsMs">[],
): RunSamples {
  const free = new Set(timestampsMs);
  for (const run of histograms) for (const timestampMs of run.timestampsMs) free.delete(timestampMs);
  const isFree = (_: unknown, index: number): boolean => free.has(timestampsMs[index]!);
  // A stale marker may lose its bits as a number.
  const bits = new BigInt64Array(values.buffer, values.byteOffset, values.length);
  return {
    timestampsMs: timestampsMs.filter(isFree),
    values: new Float64Array(bits.filter(isFree).buffer),
    skipped: skipped?.filter(isFree),
  };
}
