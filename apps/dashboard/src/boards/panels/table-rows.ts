import { groupBy } from "./group-by.ts";
import type { PanelSeries } from "./panel-series.ts";

export interface TableRow {
  readonly id: number;
  readonly labels: Record<string, string>;
  /** The series of each query, by the query's index. */
  readonly cells: (PanelSeries | undefined)[];
}

/** Puts series of different queries in one row if they agree in the labels that both have. Rows keep the order of the results. */
export function tableRows(all: readonly PanelSeries[]): TableRow[] {
  const rows: TableRow[] = [];
  for (const queryIndex of new Set(all.map((series) => series.queryIndex))) {
    const own = all.filter((series) => series.queryIndex === queryIndex);
    const known = new Set(labelNames(rows));
    const shared = labelNames(own).filter((name) => name !== "__name__" && known.has(name));
    const keyOf = ({ labels }: Pick<PanelSeries, "labels">): string =>
      JSON.stringify(shared.map((name) => labels[name]));
    const partners = groupBy(rows, keyOf);
    for (const [key, group] of groupBy(own, keyOf)) {
      const matches = partners.get(key) ?? [];
      if (group.length === 1 && matches.length > 0) {
        for (const row of matches) fill(row, group[0]!);
        continue;
      }
      // A single row is repeated for each of its series. Several rows and several series cannot be paired.
      const [base] = matches.length === 1 ? matches : [];
      for (const series of group.slice(base === undefined ? 0 : 1))
        rows.push(
          fill({ id: rows.length, labels: { ...base?.labels }, cells: [...(base?.cells ?? [])] }, series),
        );
      if (base !== undefined) fill(base, group[0]!);
    }
  }
  return rows;
}

export function labelNames(items: readonly Pick<PanelSeries, "labels">[]): string[] {
  return [...new Set(items.flatMap(({ labels }) => Object.keys(labels)))];
}

function fill(row: TableRow, series: PanelSeries): TableRow {
  Object.assign(row.labels, series.labels);
  row.cells[series.queryIndex] = series;
  return row;
}
