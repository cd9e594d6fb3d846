import type { Budget } from "../budget.ts";
import { PromqlError } from "../errors.ts";
import { Labels } from "../labels.ts";
import type { Aggregation, AggregationOperator, Grouping } from "../syntax/expression.ts";
import { formatDecimal } from "../syntax/literals.ts";
import { Means, Sums } from "../windows.ts";
import { quantile } from "./quantile.ts";
import { emptySeries, markPresent, put, type SteppedSeries } from "./series.ts";
import { sorted } from "./sort.ts";

/** What an aggregation works with besides its series. */
export interface AggregationContext {
  readonly count: number;
  readonly budget: Budget;
  /** The parameter at each instant, for those that have a number as one. */
  readonly parameter: Float64Array;
  /** The parameter of `count_values`. */
  readonly label: string;
}

/** Adds up the series of one group without keeping them. */
interface Folder {
  /** Adds the values of a series. */
  addRow(values: Float64Array, present: Uint8Array): void;
  /** Returns the result for an instant at which some series had a value. */
  at(index: number): number;
}

type FolderOperator = Exclude<
  AggregationOperator,
  "bottomk" | "count_values" | "limitk" | "quantile" | "topk"
>;

const folders: Readonly<Record<FolderOperator, (count: number) => Folder>> = {
  avg: (count) => new Means(count),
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
  sum: (count) => new Sums(count),
};

function fold(add: (i: number, value: number) => void, at: (i: number) => number): Folder {
  return {
    addRow(values, present) {
      for (let i = 0; i < present.length; i++) if (present[i] === 1) add(i, values[i]!);
    },
    at,
  };
}

/** The value that wins over all others; NaN loses against every number. */
function extreme(count: number, wins: (value: number, best: number) => boolean): Folder {
  const best = new Float64Array(count).fill(Number.NaN);
  return fold(
    (i, value) => {
      if (wins(value, best[i]!) || Number.isNaN(best[i])) best[i] = value;
    },
    (i) => best[i]!,
  );
}

/** Welford's method, which does not subtract two large sums from each other. */
function variance(count: number, finish: (variance: number) => number): Folder {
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

/** The labels of the group that a series belongs to. */
function groupOf(grouping: Grouping | undefined): (labels: Labels) => Labels {
  if (grouping === undefined) return () => Labels.empty;
  if (grouping.without) {
    const names = new Set(["__name__", ...grouping.labels]);
    return (labels) => labels.without(names);
  }
  const names = new Set(grouping.labels);
  return (labels) => labels.only(names);
}

/** Aggregates series as they come: sums and their like hold a value a group, the others all series. */
export async function aggregate(
  { operator, grouping }: Aggregation,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  context: AggregationContext,
): Promise<SteppedSeries[]> {
  const keyOf = groupOf(grouping);
  switch (operator) {
    case "count_values":
      return await countValues(keyOf, batches, context);
    case "bottomk":
    case "limitk":
    case "quantile":
    case "topk": {
      const groups = new Map<string, { labels: Labels; series: SteppedSeries[] }>();
      for await (const batch of batches) {
        for (const series of batch) {
          const labels = keyOf(series.labels);
          const group = groups.get(labels.key);
          if (group === undefined) groups.set(labels.key, { labels, series: [series] });
          else group.series.push(series);
        }
      }
      const results: SteppedSeries[] = [];
      for (const { labels, series } of groups.values()) {
        for (const one of await wholeGroups[operator](labels, series, context)) results.push(one);
      }
      return results;
    }
    default:
      return await foldAll(folders[operator], keyOf, batches, context);
  }
}

interface FoldedGroup {
  readonly result: SteppedSeries;
  readonly folder: Folder;
}

async function foldAll(
  createFolder: (count: number) => Folder,
  keyOf: (labels: Labels) => Labels,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  { count, budget }: AggregationContext,
): Promise<SteppedSeries[]> {
  const groups = new Map<string, FoldedGroup>();
  let group: FoldedGroup | undefined;
  for await (const batch of batches) {
    for (const series of batch) {
      const labels = keyOf(series.labels);
      // Consecutive series are mostly of one group, and comparing labels is cheaper than building their key.
      if (group === undefined || Labels.compare(group.result.labels, labels) !== 0) {
        group = groups.get(labels.key) ?? {
          result: emptySeries(labels, count, budget),
          folder: createFolder(count),
        };
        groups.set(labels.key, group);
      }
      group.folder.addRow(series.values, series.present);
      markPresent(group.result.present, series);
      if (budget.isSpent(count)) await budget.breathe();
    }
  }
  return Array.from(groups.values(), ({ result, folder }) => {
    for (let i = 0; i < count; i++) if (result.present[i] === 1) result.values[i] = folder.at(i);
    return result;
  });
}

/** Counts equal values; each has a series with the value as a label, which may be one of the group's own labels. */
async function countValues(
  keyOf: (labels: Labels) => Labels,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  { count, budget, label }: AggregationContext,
): Promise<SteppedSeries[]> {
  const results = new Map<string, SteppedSeries>();
  for await (const batch of batches) {
    for (const { labels, values, present } of batch) {
      const group = keyOf(labels);
      for (let i = 0; i < count; i++) {
        if (present[i] === 0) continue;
        const ofValue = group.with(label, formatDecimal(values[i]!));
        let result = results.get(ofValue.key);
        if (result === undefined) {
          result = emptySeries(ofValue, count, budget);
          results.set(ofValue.key, result);
        }
        put(result, i, result.values[i]! + 1);
        if (budget.isSpent(16)) await budget.breathe();
      }
    }
  }
  return [...results.values()];
}

type WholeGroup = (
  labels: Labels,
  series: readonly SteppedSeries[],
  context: AggregationContext,
) => Promise<SteppedSeries[]>;

/** Aggregations that need all series of a group at a time. */
const wholeGroups = {
  bottomk: (_labels, series, context) => choose(series, context, 1),
  limitk: (_labels, series, context) => choose(series, context, 0),
  topk: (_labels, series, context) => choose(series, context, -1),

  async quantile(labels, series, { count, budget, parameter }) {
    const result = emptySeries(labels, count, budget);
    for (let i = 0; i < count; i++) {
      const there = series.filter(({ present }) => present[i] === 1);
      const values = Float64Array.from(there, ({ values: all }) => all[i]!);
      if (values.length > 0) put(result, i, quantile(parameter[i]!, values));
      if (budget.isSpent(series.length * 8)) await budget.breathe();
    }
    return [result];
  },
} satisfies Record<string, WholeGroup>;

/**
 * The first so many series at each instant, as the parameter says, in the order of their values there; NaN comes last, and of equal
 * ones the order of labels decides.
 *
 * @param direction - 1 puts the smallest value first, -1 the largest, and with 0 all numbers are equal
 */
async function choose(
  series: readonly SteppedSeries[],
  { count, budget, parameter }: AggregationContext,
  direction: number,
): Promise<SteppedSeries[]> {
  const chosen = new Set<SteppedSeries>();
  for (let i = 0; i < count; i++) {
    const size = sizeOf(parameter[i]!);
    const first =
      size > fewItems
        ? (
            await sorted(
              series.filter(({ present }) => present[i] === 1),
              orderAt(i, direction),
              budget,
            )
          ).slice(0, size)
        : firstAt(series, i, size, direction);
    for (const { present } of series) present[i] = 0;
    for (const one of first) {
      one.present[i] = 1;
      chosen.add(one);
    }
    if (budget.isSpent(series.length * 16)) await budget.breathe();
  }
  return [...chosen];
}

/** So many are chosen by comparing each item with the last of them; for more the items are sorted. */
const fewItems = 64;

function orderAt(index: number, direction: number): (a: SteppedSeries, b: SteppedSeries) => number {
  return (a, b) => {
    const left = a.values[index]!;
    const right = b.values[index]!;
    const isLast = Number(Number.isNaN(left)) - Number(Number.isNaN(right));
    return isLast || direction * (left - right) || Labels.compare(a.labels, b.labels);
  };
}

/** Returns the first few series at an instant, in order. */
function firstAt(
  series: readonly SteppedSeries[],
  index: number,
  size: number,
  direction: number,
): SteppedSeries[] {
  if (size === 0) return [];
  const compare = orderAt(index, direction);
  const first: SteppedSeries[] = [];
  // Nearly all series are rejected by their value alone.
  let bound = Number.POSITIVE_INFINITY;
  for (const one of series) {
    if (one.present[index] === 0 || direction * one.values[index]! > bound) continue;
    let at = first.length;
    for (; at > 0 && compare(one, first[at - 1]!) < 0; at--) if (at < size) first[at] = first[at - 1]!;
    if (at < size) first[at] = one;
    if (first.length === size) bound = direction * first[size - 1]!.values[index]!;
  }
  return first;
}

/** How many series a parameter asks for. */
export function sizeOf(parameter: number): number {
  if (Number.isNaN(parameter)) throw new PromqlError("PROMQL_FAILED", "Parameter value is NaN");
  if (Math.abs(parameter) >= 2 ** 63) {
    throw new PromqlError("PROMQL_FAILED", `Scalar value ${parameter} overflows int64`);
  }
  return Math.max(0, Math.trunc(parameter));
}
