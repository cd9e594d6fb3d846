import type { Budget } from "../budget.ts";
import { PromqlError } from "../errors.ts";
import { formatHistogram } from "../histogram/notation.ts";
import { Labels } from "../labels.ts";
import type { Aggregation, AggregationOperator } from "../syntax/expression.ts";
import { formatDecimal } from "../syntax/literals.ts";
import type { ArrayPool } from "../window/array-pool.ts";
import { Means, Sums } from "../window/sums.ts";
import { aggregationGrouper, type Grouper } from "./grouper.ts";
import { HistogramGroup } from "./histogram-group.ts";
import type { HistogramNotes } from "./histogram-notes.ts";
import { quantile } from "./quantile.ts";
import {
  dropHistograms,
  emptySeries,
  markPresent,
  put,
  recycle,
  type SteppedSeries,
  workOf,
} from "./series.ts";
import { sorted } from "./sort.ts";

/** The inputs of an aggregation other than its series. */
export interface AggregationContext {
  readonly count: number;
  readonly budget: Budget;
  /** The numeric parameter at each step, for `topk`, `bottomk`, `limitk` and `quantile`. */
  readonly parameter: Float64Array;
  /** The parameter of `count_values`. */
  readonly label: string;
  readonly notes: HistogramNotes;
  /** For the partial results of `avg`, the number of terms in the value of each step. */
  readonly weights: WeakMap<SteppedSeries, Float64Array>;
}

/** Aggregates the series of one group incrementally, without retaining them. */
interface Accumulator {
  /** Adds the values of a series. */
  addRow(values: Float64Array, present: Uint8Array, first: number, weights?: Float64Array): void;
  /** Returns the result at a step. Valid only if at least one series had a value there. */
  at(index: number): number;
}

type StreamingOperator = Exclude<
  AggregationOperator,
  "bottomk" | "count_values" | "limitk" | "quantile" | "topk"
>;

const accumulators: Readonly<Record<StreamingOperator, (count: number, pool: ArrayPool) => Accumulator>> = {
  avg: (count, pool) => new Means(count, pool),
  count: (count) => {
    const counts = new Float64Array(count);
    return fold(
      (i) => counts[i]!++,
      (i) => counts[i]!,
    );
  },
  group: () => ({ addRow: () => {}, at: () => 1 }),
  max: (count) => extreme(count, (value, most) => value > most),
  min: (count) => extreme(count, (value, least) => value < least),
  stddev: (count) => variance(count, Math.sqrt),
  stdvar: (count) => variance(count, (value) => value),
  sum: (count, pool) => new Sums(count, pool),
};

function fold(add: (i: number, value: number) => void, at: (i: number) => number): Accumulator {
  return {
    addRow(values, present, first) {
      for (let i = first; i < present.length; i++) if (present[i] === 1) add(i, values[i]!);
    },
    at,
  };
}

/** Keeps the minimum or maximum, as defined by `wins`. Any number replaces NaN. */
function extreme(count: number, wins: (value: number, best: number) => boolean): Accumulator {
  const best = new Float64Array(count).fill(Number.NaN);
  return fold(
    (i, value) => {
      if (wins(value, best[i]!) || Number.isNaN(best[i])) best[i] = value;
    },
    (i) => best[i]!,
  );
}

/** Computes the variance by Welford's method, which avoids catastrophic cancellation. */
function variance(count: number, finish: (variance: number) => number): Accumulator {
  const [counts, means, squares] = [
    new Float64Array(count),
    new Float64Array(count),
    new Float64Array(count),
  ];
  return fold(
    (i, value) => {
      const distance = value - means[i]!;
      means[i]! += distance / ++counts[i]!;
      squares[i]! += distance * (value - means[i]!);
    },
    (i) => finish(squares[i]! / counts[i]!),
  );
}

/**
 * Aggregates a stream of series. `sum`, `avg` and the like keep only a running result per group. `topk`, `bottomk`,
 * `limitk` and `quantile` buffer all series.
 */
export async function aggregate(
  { operator, grouping }: Aggregation,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  context: AggregationContext,
): Promise<SteppedSeries[]> {
  const grouper = aggregationGrouper(grouping);
  switch (operator) {
    case "count_values":
      return await countValues(grouper, batches, context);
    case "bottomk":
    case "limitk":
    case "quantile":
    case "topk": {
      const groups = new Map<string, SteppedSeries[]>();
      for await (const batch of batches) {
        for (const series of batch) {
          if (operator !== "limitk" && dropHistograms(series, context.budget))
            context.notes.ignoredInAggregation(operator);
          const key = grouper.keyOf(series.labels);
          const group = groups.get(key);
          if (group === undefined) groups.set(key, [series]);
          else group.push(series);
        }
      }
      const results: SteppedSeries[] = [];
      const sizeMin =
        operator === "quantile" ? 0 : context.parameter.reduce((least, size) => Math.min(least, size));
      for (const series of groups.values()) {
        // Rules use `topk(1, …)` to remove duplicates, so most of their groups have nothing to choose from.
        if (series.length === 1 && sizeMin >= 1) results.push(series[0]!);
        else for (const one of await wholeGroups[operator](series, context, grouper)) results.push(one);
      }
      return results;
    }
    default:
      return await foldAll(operator, grouper, batches, context);
  }
}

/** The memory of the largest accumulator, that of `avg`. */
const accumulatorBytesPerStep = 25;

interface FoldedGroup {
  readonly result: SteppedSeries;
  readonly accumulator: Accumulator;
  histograms: HistogramGroup | undefined;
}

async function foldAll(
  operator: StreamingOperator,
  grouper: Grouper,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  context: AggregationContext,
): Promise<SteppedSeries[]> {
  const { count, budget } = context;
  const groups = new Map<string, FoldedGroup>();
  for await (const batch of batches) {
    for (const series of batch) {
      const key = grouper.keyOf(series.labels);
      let group = groups.get(key);
      if (group === undefined) {
        budget.hold(accumulatorBytesPerStep * count + key.length);
        group = {
          result: emptySeries(grouper.labelsOf(series.labels), count, budget, count),
          accumulator: accumulators[operator](count, budget.arrays),
          histograms: undefined,
        };
        groups.set(key, group);
      }
      if (series.histograms !== undefined) foldHistograms(operator, group, series, context);
      const weights = operator === "avg" ? context.weights.get(series) : undefined;
      group.accumulator.addRow(series.values, series.present, series.firstStep, weights);
      group.result.firstStep = Math.min(group.result.firstStep, series.firstStep);
      markPresent(group.result.present, series);
      if (budget.shouldYield(workOf(series))) await budget.yield();
    }
    recycle(batch, budget);
  }
  const results = Array.from(groups.values(), ({ result, accumulator }) => {
    for (let i = result.firstStep; i < count; i++)
      if (result.present[i] === 1) result.values[i] = accumulator.at(i);
    return result;
  });
  for (const { result, histograms } of groups.values()) {
    if (histograms === undefined) continue;
    histograms.finish(result);
    if (budget.shouldYield(workOf(result))) await budget.yield();
  }
  return results;
}

/** Removes the histograms of a series, unless the operator only counts values. `sum` and `avg` add them to the group. */
function foldHistograms(
  operator: StreamingOperator,
  group: FoldedGroup,
  series: SteppedSeries,
  { count, budget, notes }: AggregationContext,
): void {
  if (operator === "count" || operator === "group") return;
  if (operator === "sum" || operator === "avg") {
    group.histograms ??= new HistogramGroup(count, operator === "avg", budget, notes.of(series.labels));
    group.histograms.take(series);
  } else if (dropHistograms(series, budget)) notes.ignoredInAggregation(operator);
}

/**
 * Evaluates `count_values`. Each distinct value becomes a series with that value in `label`, which may replace a group
 * label.
 */
async function countValues(
  grouper: Grouper,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  { count, budget, label }: AggregationContext,
): Promise<SteppedSeries[]> {
  const results = new Map<string, SteppedSeries>();
  for await (const batch of batches) {
    for (const { labels, values, present, histograms } of batch) {
      const group = grouper.labelsOf(labels);
      for (let i = 0; i < count; i++) {
        if (present[i] === 0) continue;
        const histogram = histograms?.steps[i];
        const text = histogram === undefined ? formatDecimal(values[i]!) : formatHistogram(histogram);
        const ofValue = group.with(label, text);
        let result = results.get(ofValue.key);
        if (result === undefined) {
          if (histogram !== undefined) budget.hold(text.length);
          result = emptySeries(ofValue, count, budget);
          results.set(ofValue.key, result);
        }
        put(result, i, result.values[i]! + 1);
        if (budget.shouldYield(histogram === undefined ? 16 : 4 * text.length)) await budget.yield();
      }
    }
    recycle(batch, budget);
  }
  return [...results.values()];
}

type WholeGroup = (
  series: readonly SteppedSeries[],
  context: AggregationContext,
  grouper: Grouper,
) => Promise<SteppedSeries[]>;

/** Aggregations that need all series of a group at once. */
const wholeGroups = {
  bottomk: (series, context) => choose(series, context, 1),
  limitk: (series, context) => choose(series, context, 0),
  topk: (series, context) => choose(series, context, -1),

  async quantile(series, { count, budget, parameter }, grouper) {
    const result = emptySeries(grouper.labelsOf(series[0]!.labels), count, budget);
    for (let i = 0; i < count; i++) {
      const there = series.filter(({ present }) => present[i] === 1);
      const values = Float64Array.from(there, ({ values: all }) => all[i]!);
      if (values.length > 0) put(result, i, quantile(parameter[i]!, values));
      if (budget.shouldYield(series.length * 8)) await budget.yield();
    }
    return [result];
  },
} satisfies Record<string, WholeGroup>;

/**
 * Keeps the first k series at each step, ordered by value, where k is the aggregation's parameter. NaN sorts last, and ties
 * are broken by labels.
 *
 * @param direction - 1 for ascending, -1 for descending, 0 to treat all numbers as equal
 */
async function choose(
  series: readonly SteppedSeries[],
  { count, budget, parameter }: AggregationContext,
  direction: number,
): Promise<SteppedSeries[]> {
  /** The steps at which each series was chosen. */
  const chosen = new Map<SteppedSeries, Uint8Array>();
  for (let from = 0; from < count; from += stepsAtOnce) {
    const sizes = Array.from({ length: Math.min(stepsAtOnce, count - from) }, (_, i) =>
      sizeOf(parameter[from + i]!),
    );
    const firsts = await firstAt(series, from, sizes, direction, budget);
    for (let i = from; i < from + sizes.length; i++) {
      let first = firsts[i - from];
      if (first === undefined) {
        const there = series.filter(({ present }) => present[i] === 1);
        first = (await sorted(there, orderAt(i, direction), budget)).slice(0, sizes[i - from]);
        if (budget.shouldYield(series.length * 16)) await budget.yield();
      }
      for (const one of first) {
        if (!chosen.has(one)) chosen.set(one, budget.arrays.bytes(count));
        chosen.get(one)![i] = 1;
      }
    }
  }
  return Array.from(chosen, ([one, present]) => ({ ...one, present }));
}

/** Up to this k, the top k series are found by insertion. For a larger k, all series are sorted. */
const insertionSortMax = 64;
/** Steps are ranked together, because reading a single value of each of many series would miss the processor's cache every time. */
const stepsAtOnce = 64;

function orderAt(index: number, direction: number): (a: SteppedSeries, b: SteppedSeries) => number {
  return (a, b) => {
    const left = a.values[index]!;
    const right = b.values[index]!;
    const isLast = Number(Number.isNaN(left)) - Number(Number.isNaN(right));
    return isLast || direction * (left - right) || Labels.compare(a.labels, b.labels);
  };
}

/**
 * Returns the first series, in order, at each of some consecutive steps.
 *
 * @param sizes - how many are wanted at each step; above {@link insertionSortMax}, the step's result is undefined
 */
async function firstAt(
  series: readonly SteppedSeries[],
  from: number,
  sizes: readonly number[],
  direction: number,
  budget: AggregationContext["budget"],
): Promise<(SteppedSeries[] | undefined)[]> {
  const firsts = sizes.map((size): SteppedSeries[] | undefined => (size > insertionSortMax ? undefined : []));
  const orders = sizes.map((_, i) => orderAt(from + i, direction));
  // Nearly all series are rejected by their value alone.
  const bounds = sizes.map(() => Number.POSITIVE_INFINITY);
  const insert = (one: SteppedSeries): void => {
    const { values, present } = one;
    for (let i = Math.max(0, one.firstStep - from); i < sizes.length; i++) {
      if (present[from + i] === 0 || direction * values[from + i]! > bounds[i]!) continue;
      const first = firsts[i];
      const size = sizes[i]!;
      if (first === undefined || size === 0) continue;
      let at = first.length;
      for (; at > 0 && orders[i]!(one, first[at - 1]!) < 0; at--) if (at < size) first[at] = first[at - 1]!;
      if (at < size) first[at] = one;
      if (first.length === size) bounds[i] = direction * first[size - 1]!.values[from + i]!;
    }
  };
  for (const one of series) {
    insert(one);
    if (budget.shouldYield(sizes.length * 2)) await budget.yield();
  }
  return firsts;
}

/** Converts the parameter of `topk`, `bottomk` or `limitk` to a number of series. */
export function sizeOf(parameter: number): number {
  if (Number.isNaN(parameter)) throw new PromqlError("PROMQL_FAILED", "Parameter value is NaN");
  if (Math.abs(parameter) >= 2 ** 63) {
    throw new PromqlError("PROMQL_FAILED", `Scalar value ${parameter} overflows int64`);
  }
  return Math.max(0, Math.trunc(parameter));
}
