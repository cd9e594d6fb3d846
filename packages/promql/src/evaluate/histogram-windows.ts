import { emptyBuckets } from "../histogram/alignment.ts";
import { areEqualHistograms, asGauge, combined, divided, multiplied } from "../histogram/arithmetic.ts";
import { type Histogram, ResetHint } from "../histogram/histogram.ts";
import type { HistogramRun } from "../histogram/run.ts";
import { HistogramSum } from "../histogram/sum.ts";
import { extrapolationFactor } from "../window/functions.ts";
import type { Window } from "../window/window.ts";
import type { HistogramNotes } from "./histogram-notes.ts";
import type { Timeline } from "./timeline.ts";

/** A function of a window that has at least one native histogram. It returns undefined if there is no result. */
export type HistogramWindowFunction = (
  window: Window,
  samples: Timeline,
  notes: HistogramNotes,
) => Histogram | number | undefined;

/** The functions of range vectors that accept native histograms. All others use only the floats of a window. */
export const histogramWindowFunctions: ReadonlyMap<string, HistogramWindowFunction> = new Map<
  string,
  HistogramWindowFunction
>([
  ["avg_over_time", summed(true)],
  ["changes", countPairs(isChange)],
  ["count_over_time", ({ count }) => count],
  ["delta", extrapolated(false, false)],
  ["first_over_time", ({ start }, samples) => samples.at(start)],
  ["idelta", lastChange(false)],
  ["increase", extrapolated(true, false)],
  ["irate", lastChange(true)],
  ["last_over_time", ({ end }, samples) => samples.at(end - 1)],
  ["present_over_time", () => 1],
  ["rate", extrapolated(true, true)],
  ["resets", countPairs((samples, i) => samples.isReset(i) || samples.values[i]! < samples.values[i - 1]!)],
  ["sum_over_time", summed(false)],
  ["ts_of_first_over_time", ({ timestampsMs, start }) => timestampsMs[start]! / 1_000],
  ["ts_of_last_over_time", ({ timestampsMs, end }) => timestampsMs[end - 1]! / 1_000],
]);

function summed(isMean: boolean): HistogramWindowFunction {
  return ({ start, end }, samples, notes) => {
    if (samples.histogramsIn(start, end) < end - start) return notes.mixedInRange();
    const sum = new HistogramSum(samples.runOf(start).layout, isMean);
    for (let i = start; i < end; i++) sum.add(samples.histogramAt(i));
    return notes.resultOf(sum);
  };
}

/** Counts the samples that differ in type from their predecessor, or for which `counts` holds. */
function countPairs(counts: (samples: Timeline, index: number) => boolean): HistogramWindowFunction {
  return ({ start, end }, samples) => {
    let count = 0;
    for (let i = start + 1; i < end; i++)
      if (samples.isHistogram(i) !== samples.isHistogram(i - 1) || counts(samples, i)) count++;
    return count;
  };
}

function isChange(samples: Timeline, index: number): boolean {
  const [a, b] = [samples.at(index - 1), samples.at(index)];
  return typeof a === "number" || typeof b === "number"
    ? a !== b && !Object.is(a, b)
    : !areEqualHistograms(a, b);
}

function lastChange(isRate: boolean): HistogramWindowFunction {
  return ({ timestampsMs, start, end }, samples, notes) => {
    if (end - start < 2) return undefined;
    const [previous, last] = [samples.at(end - 2), samples.at(end - 1)];
    const divisor = isRate ? (timestampsMs[end - 1]! - timestampsMs[end - 2]!) / 1_000 : 1;
    if (typeof previous === "number" && typeof last === "number")
      return (isRate && last < previous ? last : last - previous) / divisor;
    if (typeof previous === "number" || typeof last === "number") return notes.mixedInRange();
    if (samples.gaugesIn(end - 2, end) !== (isRate ? 0 : 2)) notes.wrongKind(isRate ? "counter" : "gauge");
    const change = isRate && samples.isReset(end - 1) ? last : difference(last, previous, notes);
    return change && asGauge(divided(change, divisor));
  };
}

/** Creates `rate`, `increase` or `delta`. The count of observations limits how far a counter is extrapolated towards 0. */
function extrapolated(isCounter: boolean, isPerSecond: boolean): HistogramWindowFunction {
  const factorOf = (window: Window, first: number, change: number): number =>
    extrapolationFactor(
      window,
      isCounter && change > 0 && first >= 0 ? first / change : Number.POSITIVE_INFINITY,
      isPerSecond ? window.rangeMs / 1_000 : 1,
    );
  return (window, samples, notes) => {
    const { start, end } = window;
    if (samples.histogramsIn(start, end) < end - start) return notes.mixedInRange();
    if (end - start < 2) return undefined;
    if (isCounter && samples.gaugesIn(start, end) > 0) notes.wrongKind("counter");
    const run = samples.runOf(start);
    const first = samples.offsetOf(start);
    const firstCount = run.counts[first]!;
    let result: Histogram;
    if (run === samples.runOf(end - 1) && !(isCounter && samples.resetsIn(start + 1, end) > 0)) {
      const last = samples.offsetOf(end - 1);
      result = scaledChange(run, first, last, factorOf(window, firstCount, run.counts[last]! - firstCount));
    } else {
      const change = isCounter
        ? increaseOf(window, samples, notes)
        : difference(samples.histogramAt(end - 1), samples.histogramAt(start), notes);
      if (change === undefined) return undefined;
      result = asGauge(multiplied(change, factorOf(window, firstCount, change.count)));
    }
    if (!isCounter && !(samples.isGauge(start) && samples.isGauge(end - 1))) notes.wrongKind("gauge");
    return result;
  };
}

/** The fast path for a window with one layout and no reset. It reads two entries of each column. */
function scaledChange(run: HistogramRun, first: number, last: number, factor: number): Histogram {
  const { layout, counts, sums, zeroCounts, buckets: columns } = run;
  const buckets = new Array<number>(columns.length);
  for (let i = 0; i < columns.length; i++) {
    const column = columns[i]!;
    buckets[i] = (column[last]! - column[first]!) * factor;
  }
  return {
    layout,
    resetHint: ResetHint.gauge,
    count: (counts[last]! - counts[first]!) * factor,
    sum: (sums[last]! - sums[first]!) * factor,
    zeroCount: (zeroCounts[last]! - zeroCounts[first]!) * factor,
    buckets,
  };
}

/** Returns the change of a counter from the first to the last sample, plus its value before each reset. */
function increaseOf({ start, end }: Window, samples: Timeline, notes: HistogramNotes): Histogram | undefined {
  // A first sample that is followed by a reset cancels out, so its layout must not affect the result.
  const first = samples.isReset(start + 1) ? emptyLike(samples.runOf(start + 1)) : samples.histogramAt(start);
  let total = difference(samples.histogramAt(end - 1), first, notes);
  for (let i = start + 2; i < end && total !== undefined; i++) {
    if (samples.isReset(i))
      total =
        combined(total, samples.histogramAt(i - 1), 1, () => notes.droppedBounds("addition")) ??
        notes.mixedSchemas();
  }
  return total;
}

function emptyLike({ layout }: HistogramRun): Histogram {
  return {
    layout,
    resetHint: ResetHint.unknown,
    count: 0,
    sum: 0,
    zeroCount: 0,
    buckets: emptyBuckets(layout),
  };
}

function difference(last: Histogram, first: Histogram, notes: HistogramNotes): Histogram | undefined {
  return combined(last, first, -1, () => notes.droppedBounds("subtraction")) ?? notes.mixedSchemas();
}
