import type { ResultSeries } from "../api/promql.ts";
import { figuresOf, timesOf } from "../charts/chart-data.ts";
import type { Grid } from "../charts/step.ts";
import type { CsvCell } from "./csv.ts";

/** The offset of "Compare with yesterday". */
export const DAY_MS = 86_400_000;

type Labels = ResultSeries["labels"];

/** `value` is the result at the end of the range. `earlierMean` is the mean of the period that it is compared with. */
export type Figure = "value" | "min" | "mean" | "max" | "earlierMean";

/** A series in the table of a result. */
export interface ResultRow extends Partial<Record<Figure, number | undefined>> {
  readonly key: string;
  readonly labels: Labels;
}

/** Writes the labels of a series as a PromQL selector. */
function seriesText({ __name__: name = "", ...labels }: Labels): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}=${JSON.stringify(value)}`);
  return name !== "" && pairs.length === 0 ? name : `${name}{${pairs.join(", ")}}`;
}

/** Returns the series that have every word of `filter` in one of their `label=value` pairs. */
export function filterSeries(series: readonly ResultSeries[], filter: string): ResultSeries[] {
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  return series.filter(({ labels }) => {
    const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`.toLowerCase());
    return words.every((word) => pairs.some((pair) => pair.includes(word)));
  });
}

/** Joins the results of a query over the range, at its end, and over the earlier period. The order is that at the end. */
export function resultRows(
  results: Record<"range" | "instant" | "earlier", readonly ResultSeries[]>,
): ResultRow[] {
  const rows = new Map<string, ResultRow>();
  const add = (
    series: readonly ResultSeries[],
    figures: (series: ResultSeries) => Partial<ResultRow>,
  ): void => {
    for (const each of series) {
      const { labels } = each;
      const key = seriesText(labels);
      rows.set(key, {
        ...rows.get(key),
        key,
        labels,
        ...figures(each),
      });
    }
  };
  add(results.instant, ({ values: [value] }) => ({ value }));
  add(results.range, figuresOf);
  add(results.earlier, (series) => ({ earlierMean: figuresOf(series).mean }));
  return [...rows.values()];
}

/** Returns the names of the labels of some rows, with the metric's name and the host first. */
export function labelNamesOf(rows: readonly ResultRow[]): string[] {
  const rank = (name: string): number => -["instance", "__name__"].indexOf(name);
  const names = new Set(rows.flatMap(({ labels }) => Object.keys(labels)));
  return [...names].sort((a, b) => rank(a) - rank(b) || a.localeCompare(b));
}

/** Returns a header and one row for each step, with a column for each series. Earlier series are marked as PromQL would. */
export function stepRows(
  grid: Grid,
  series: readonly ResultSeries[],
  earlier: readonly ResultSeries[],
): CsvCell[][] {
  const columns = [...series, ...earlier].map(
    ({ timesMs, values }) => new Map(timesMs.map((atMs, index) => [atMs, values[index]])),
  );
  return [
    [
      "time",
      ...series.map(({ labels }) => seriesText(labels)),
      ...earlier.map(({ labels }) => `${seriesText(labels)} offset 1d`),
    ],
    // A chart ends with a shorter step up to the present, which a range query does not have.
    ...timesOf(grid)
      .filter((atMs) => (atMs - grid.startMs) % grid.stepMs === 0)
      .map((atMs) => [new Date(atMs).toISOString(), ...columns.map((values) => values.get(atMs))]),
  ];
}
