/** The functions `histogram_…` of instant vectors. */
import {
  hasNanObservations,
  histogramFraction,
  histogramQuantile,
  histogramVariance,
} from "../histogram/estimates.ts";
import type { Histogram } from "../histogram/histogram.ts";
import { formatShort } from "../histogram/notation.ts";
import type { Expression, VectorSelector } from "../syntax/expression.ts";
import { isComparison } from "../syntax/expression-kind.ts";
import {
  type Bucket,
  bucketSeries,
  fractionOf,
  type HistogramContext,
  ofHistograms,
  quantileOf,
} from "./classic-histogram.ts";
import { HistogramNotes } from "./histogram-notes.ts";
import {
  dropHistograms,
  emptySeries,
  hasValues,
  joinEqual,
  put,
  recycle,
  type SteppedSeries,
  workOf,
} from "./series.ts";

interface NativeFunction {
  readonly apply: (histogram: Histogram) => number;
  readonly needsBuckets: boolean;
}

/** The functions that accept only native histograms, and ignore floats. */
export const nativeFunctions: ReadonlyMap<string, NativeFunction> = new Map<string, NativeFunction>([
  ["histogram_avg", { apply: ({ sum, count }) => sum / count, needsBuckets: false }],
  ["histogram_count", { apply: ({ count }) => count, needsBuckets: false }],
  ["histogram_stddev", { apply: (histogram) => Math.sqrt(histogramVariance(histogram)), needsBuckets: true }],
  ["histogram_stdvar", { apply: histogramVariance, needsBuckets: true }],
  ["histogram_sum", { apply: ({ sum }) => sum, needsBuckets: false }],
]);

/** Lists the selectors whose buckets cannot affect the counts and sums of an expression's histograms. */
export function selectorsOfTotals(expression: Expression): VectorSelector[] {
  switch (expression.kind) {
    case "vectorSelector":
      return [expression];
    case "matrixSelector":
      return [expression.selector];
    case "parentheses":
    case "unary":
      return selectorsOfTotals(expression.body);
    case "aggregation":
      return expression.operator === "count_values" ? [] : selectorsOfTotals(expression.body);
    case "binary": {
      const { operator, left, right } = expression;
      return isComparison(operator) ? [] : [left, right].flatMap(selectorsOfTotals);
    }
    case "call": {
      const { name } = expression;
      return name === "changes" || name.startsWith("histogram_")
        ? []
        : expression.arguments.flatMap(selectorsOfTotals);
    }
    default:
      return [];
  }
}

/** An estimate that both kinds of histograms allow. Its methods also get the index of the step. */
export interface Estimate {
  ofClassic(buckets: readonly Bucket[], index: number): number;
  ofNative(histogram: Histogram, index: number, notes: HistogramNotes): number;
  /** A label that is added to the results. */
  readonly label?: SteppedLabel | undefined;
}

/** A label with a value for each step. */
interface SteppedLabel {
  readonly name: string;
  readonly values: readonly string[];
}

/** @param label - receives the share, as in `histogram_quantiles` */
export function quantileEstimate(shares: Float64Array, label?: string): Estimate {
  return {
    ofClassic: (buckets, i) => quantileOf(shares[i]!, buckets),
    ofNative(histogram, i, notes) {
      const result = histogramQuantile(shares[i]!, histogram);
      if (hasNanObservations(histogram) && shares[i]! >= 0 && shares[i]! <= 1) notes.nanInQuantile(result);
      return result;
    },
    // OpenMetrics writes whole numbers with a decimal point.
    label:
      label === undefined
        ? undefined
        : {
            name: label,
            values: Array.from(shares, (share) => formatShort(share + 0).replace(/^-?\d+$/, "$&.0")),
          },
  };
}

export function fractionEstimate(lower: Float64Array, upper: Float64Array): Estimate {
  return {
    ofClassic: (buckets, i) => fractionOf(lower[i]!, upper[i]!, buckets),
    ofNative(histogram, i, notes) {
      if (hasNanObservations(histogram) && lower[i]! < upper[i]!) notes.nanInFraction();
      return histogramFraction(lower[i]!, upper[i]!, histogram);
    },
  };
}

/** Computes each estimate for the classic and native histograms of a vector. Only the series of classic ones are buffered. */
export async function estimateAll(
  batches: AsyncIterable<readonly SteppedSeries[]>,
  estimates: readonly Estimate[],
  context: HistogramContext,
): Promise<SteppedSeries[]> {
  const { budget } = context;
  const notes = new HistogramNotes(context.annotations, context.about);
  const floats: SteppedSeries[] = [];
  /** The result of each estimate, by the key of a native histogram's labels. */
  const natives = new Map<string, SteppedSeries[]>();
  for await (const batch of batches) {
    const finished: SteppedSeries[] = [];
    for (const series of batch) {
      if (series.histograms !== undefined) {
        natives.set(
          series.labels.key,
          estimates.map((estimate) => ofNative(series, estimate, notes.of(series.labels), context)),
        );
        if (budget.shouldYield(8 * estimates.length * workOf(series))) await budget.yield();
        dropHistograms(series, budget);
      }
      (hasValues(series) ? floats : finished).push(series);
    }
    recycle(finished, budget);
  }
  const classics = bucketSeries(floats, context);
  for (const [key, native] of natives) dropConflicts(native, classics.get(key) ?? [], notes);
  const results: SteppedSeries[][] = [];
  for (const [index, { ofClassic, label }] of estimates.entries()) {
    const all = await ofHistograms(classics.values(), ofClassic, context);
    for (const native of natives.values())
      all.push({ ...native[index]!, labels: native[index]!.labels.nameless });
    results.push(label === undefined ? all : all.flatMap((series) => labelled(series, label, context)));
  }
  return await joinEqual(results.flat(), budget);
}

function ofNative(
  { labels, histograms, present, firstStep }: SteppedSeries,
  estimate: Estimate,
  notes: HistogramNotes,
  { count, budget }: HistogramContext,
): SteppedSeries {
  const result = emptySeries(labels, count, budget, firstStep);
  for (let i = firstStep; i < count; i++) {
    const histogram = histograms?.steps[i];
    if (histogram !== undefined && present[i] === 1) put(result, i, estimate.ofNative(histogram, i, notes));
  }
  return result;
}

/** Removes the steps at which a histogram exists both as a native and as a classic one. */
function dropConflicts(
  natives: readonly SteppedSeries[],
  buckets: readonly SteppedSeries[],
  notes: HistogramNotes,
): void {
  if (buckets.length === 0) return;
  const { labels, present } = natives[0]!;
  for (let i = 0; i < present.length; i++) {
    if (present[i] === 0 || buckets.every((bucket) => bucket.present[i] === 0)) continue;
    notes.of(labels).mixedWithClassic();
    for (const series of [...natives, ...buckets]) series.present[i] = 0;
  }
}

/** Splits a series by the value that a label has at each step. */
function labelled(
  series: SteppedSeries,
  { name, values }: SteppedLabel,
  { count, budget }: HistogramContext,
): SteppedSeries[] {
  const results = new Map<string, SteppedSeries>();
  for (const [i, value] of values.entries()) {
    if (series.present[i] === 0) continue;
    if (!results.has(value))
      results.set(value, emptySeries(series.labels.with(name, value), count, budget, i));
    put(results.get(value)!, i, series.values[i]!);
  }
  return [...results.values()];
}
