import type { Labels } from "@mon/promql";
import { customBucketsSchema, type Histogram, ResetHint } from "@mon/promql/histograms";
import { parseNumber } from "@mon/promql/internal";
import type { SeriesLine } from "./script.ts";

const suffix = /_(?:bucket|count|sum)$/;

/** Converts the classic histograms among some series to native ones with custom buckets, as `load_with_nhcb` does. */
export function withCustomBuckets(series: readonly SeriesLine[]): SeriesLine[] {
  const baseOf = ({ labels }: SeriesLine): Labels =>
    labels.with("le", "").with("__name__", labels.get("__name__").replace(suffix, ""));
  const classic = series.filter(({ labels }) => suffix.test(labels.get("__name__")));
  return Array.from(Map.groupBy(classic, (one) => baseOf(one).key).values(), (group) => ({
    labels: baseOf(group[0]!),
    values: Array.from({ length: Math.max(...group.map(({ values }) => values.length)) }, (_, i) =>
      histogramAt(group, i),
    ),
  }));
}

function histogramAt(group: readonly SeriesLine[], index: number): Histogram | undefined {
  const cumulative = new Map<number, number>();
  let count: number | undefined;
  let sum: number | undefined;
  for (const { labels, values } of group) {
    const [name, value, bound] = [labels.get("__name__"), values[index], parseNumber(labels.get("le"))];
    if (typeof value !== "number") continue;
    if (name.endsWith("_count")) count = value;
    else if (name.endsWith("_sum")) sum = value;
    else if (!Number.isNaN(bound) && !cumulative.has(bound)) cumulative.set(bound, value);
  }
  if (cumulative.size === 0 && (count ?? sum) === undefined) return undefined;
  count ??= Math.max(0, ...cumulative.values());
  const customBounds = [...cumulative.keys()]
    .filter((bound) => bound < Number.POSITIVE_INFINITY)
    .sort((a, b) => a - b);
  const totals = [...customBounds.map((bound) => cumulative.get(bound)!), count];
  return {
    layout: {
      schema: customBucketsSchema,
      zeroThreshold: 0,
      customBounds,
      positiveIndexes: [...totals.keys()],
      negativeIndexes: [],
    },
    resetHint: ResetHint.unknown,
    count,
    sum: sum ?? 0,
    zeroCount: 0,
    buckets: totals.map((total, i) => total - (totals[i - 1] ?? 0)),
  };
}
