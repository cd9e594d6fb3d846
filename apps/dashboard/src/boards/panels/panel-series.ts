import type { BoardPanel, BoardThreshold } from "@mon/proto";
import type { ResultSeries } from "../../api/promql.ts";
import { figuresOf, seriesNamer } from "../../charts/chart-data.ts";
import { metricsInQuery, unitOfResult } from "../../explore/query-outline.ts";
import { filterSeries } from "../../explore/result-rows.ts";
import type { Format } from "../../i18n/format.ts";
import type { Unit } from "../../i18n/unit.ts";
import { groupBy } from "./group-by.ts";

/** A timestamp is in milliseconds since the Unix epoch. */
export type PanelUnit = Unit | "timestamp";

export interface PanelSeries extends ResultSeries {
  readonly name: string;
  readonly unit: PanelUnit;
  readonly queryIndex: number;
}

export const LEGEND_LABEL: RegExp = /\{\{\s*([^{}]*?)\s*\}\}/g;

export function unitOf(panel: BoardPanel, queryIndex: number, series?: readonly ResultSeries[]): PanelUnit {
  const { unit, expr } = panel.queries[queryIndex]!;
  // The broker accepts only these units.
  return ((unit || panel.unit) as PanelUnit | "") || unitOfResult(expr, series);
}

/**
 * Filters and names the series of each query. Series that a legend does not tell apart get their differing labels appended.
 *
 * @param others - results that the names must also fit, such as those of the day before
 */
export function panelSeries(
  panel: BoardPanel,
  results: readonly (readonly ResultSeries[])[],
  others: typeof results = [],
): PanelSeries[] {
  const isAlone = panel.queries.length === 1;
  return panel.queries.flatMap(({ expr, legend, filter }, queryIndex) => {
    const fallback = isAlone ? "" : (metricsInQuery(expr)[0] ?? expr);
    const stemOf = ({ labels }: ResultSeries): string =>
      legend
        .replace(LEGEND_LABEL, (_, label) => (Object.hasOwn(labels, label) ? labels[label]! : ""))
        .trim() || fallback;
    const own = filterSeries(results[queryIndex] ?? [], filter);
    const groups = groupBy([...own, ...filterSeries(others[queryIndex] ?? [], filter)], stemOf);
    const namers = new Map([...groups].map(([stem, group]) => [stem, seriesNamer(group, "")]));
    const unit = unitOf(panel, queryIndex, results[queryIndex]);
    return own.map((series) => {
      const stem = stemOf(series);
      const name = [stem, namers.get(stem)!(series.labels)].filter(Boolean).join(" · ") || panel.title;
      return { ...series, name, unit, queryIndex };
    });
  });
}

/** Returns the one value that a stat, a gauge or a table shows for a series. */
export function reduce({ values, statistics }: ResultSeries, reducer: string): number | undefined {
  const numbers = values.filter((value) => !Number.isNaN(value));
  if (reducer === "first" || numbers.length === 0) return numbers[0];
  if (reducer === "sum") return numbers.reduce((a, b) => a + b);
  return figuresOf({ values, statistics })[
    reducer === "min" || reducer === "mean" || reducer === "max" ? reducer : "last"
  ];
}

/** Returns the tone of the highest threshold that a value reaches. */
export function toneOf(value: number | undefined, thresholds: readonly BoardThreshold[]): string {
  const start = (threshold: BoardThreshold): number => threshold.value ?? -Number.MAX_VALUE;
  const reached = thresholds.filter((each) => value !== undefined && value >= start(each));
  return reached.sort((a, b) => start(a) - start(b)).at(-1)?.tone ?? "neutral";
}

export function textOf(
  value: number | undefined,
  unit: PanelUnit,
  { valueTexts }: BoardPanel,
  format: Format,
): string {
  const mapped = valueTexts.find((each) => each.value === value);
  if (mapped !== undefined) return mapped.text;
  if (unit !== "timestamp") return format.value(value, unit);
  return value === undefined || Number.isNaN(new Date(value).getTime())
    ? format.value(value)
    : format.dateTime(value);
}
