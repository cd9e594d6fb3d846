import type { BoardPanel } from "@mon/proto";
import type { ResultSeries } from "../../api/promql.ts";
import { seriesNamer } from "../../charts/chart-data.ts";
import { above, extremes, missing, type Ranking } from "../../charts/notable.ts";
import { metricsInQuery, unitOfResult } from "../../explore/query-outline.ts";
import { filterSeries } from "../../explore/result-rows.ts";
import { calculate } from "./calculation.ts";
import { type Display, displayOf, type PanelUnit, toneOf } from "./display.ts";
import { groupBy } from "./group-by.ts";

export interface PanelSeries extends ResultSeries {
  readonly name: string;
  readonly unit: PanelUnit;
  readonly queryIndex: number;
  readonly display: Display;
  /** The result of the panel's calculation. */
  readonly value: number | undefined;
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
    const stemOf = ({ labels }: ResultSeries): string => withLabels(legend, labels) || fallback;
    const own = filterSeries(results[queryIndex] ?? [], filter);
    const groups = groupBy([...own, ...filterSeries(others[queryIndex] ?? [], filter)], stemOf);
    const namers = new Map([...groups].map(([stem, group]) => [stem, seriesNamer(group, "")]));
    const unit = unitOf(panel, queryIndex, results[queryIndex]);
    const shared = displayOf(panel, queryIndex);
    if (shared.hidden && panel.type !== "table") return [];
    const calculation = panel.calculation ?? panel.reducer;
    // Old versions of Grafana give this calculation as a ratio, and new ones in percent. The unit tells which one was meant.
    const divisor = calculation === "diffperc" && unit === "ratio" ? 100 : 1;
    return own.map((series) => {
      const stem = stemOf(series);
      const name = [stem, namers.get(stem)!(series.labels)].filter(Boolean).join(" · ") || panel.title;
      const display = shared.text ? { ...shared, text: withLabels(shared.text, series.labels) } : shared;
      const value = panel.type === "timeseries" ? undefined : calculate(series, calculation);
      return { ...series, name, unit, queryIndex, display, value: value && value / divisor };
    });
  });
}

function withLabels(template: string, labels: ResultSeries["labels"]): string {
  return template
    .replace(LEGEND_LABEL, (_, label) => (Object.hasOwn(labels, label) ? labels[label]! : ""))
    .trim();
}

/** Ranks the values of one query: those with a warning colour, the extremes, and those that are missing. */
export function rankingsOf(column: readonly (PanelSeries | undefined)[]): Ranking[] {
  const values = column.map((each) => each?.value);
  const severities = column.map(
    (each) => each && ["warning", "bad"].indexOf(toneOf(each.value, each.display)),
  );
  return [above(severities, -1), ...extremes(values), missing(values)];
}
