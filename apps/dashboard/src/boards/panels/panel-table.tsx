import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { type Column, Table, type TableSort } from "../../ui/table.tsx";
import { messages } from "../messages.ts";
import { Figure, type FiguresProps } from "./figures.tsx";
import { LEGEND_LABEL, reduce } from "./panel-series.ts";
import { labelNames, type TableRow, tableRows } from "./table-rows.ts";

const ROWS_MAX = 200;
const collator = new Intl.Collator("en", { numeric: true });

interface SortedColumn extends Column<TableRow> {
  readonly compare: (a: TableRow, b: TableRow) => number;
}

/** A column for each label and each query. Rows are in the order of the results until the user sorts them. */
export function PanelTable({ panel, series }: FiguresProps): VNode {
  const t = useMessages(messages);
  const [sort, setSort] = useState<TableSort>();
  const rows = useMemo(() => tableRows(series), [series]);
  const isAlone = panel.queries.length === 1;
  const hasSeveralMetrics =
    isAlone && series.some(({ labels }) => labels.__name__ !== series[0]!.labels.__name__);
  const found = labelNames(rows).filter((name) => name !== "__name__" || hasSeveralMetrics);
  const wanted = [...new Set(panel.labels)].filter((name) => found.includes(name));
  const columns = [
    ...(wanted.length > 0 ? wanted : found).map((name): SortedColumn => {
      const cell = ({ labels }: TableRow): string => labels[name] ?? "";
      return {
        id: `label ${name}`,
        title: name,
        sorts: "ascending",
        cell,
        compare: (a, b) => collator.compare(cell(a), cell(b)),
      };
    }),
    ...panel.queries.map(({ legend }, index): SortedColumn => {
      const rank = ({ cells }: TableRow): number =>
        (cells[index] && reduce(cells[index], panel.reducer)) ?? -Number.MAX_VALUE;
      return {
        id: `query ${index}`,
        title: legend.replace(LEGEND_LABEL, "").trim() || (isAlone ? t.value : `${t.value} ${index + 1}`),
        isNumeric: true,
        sorts: "descending",
        cell: ({ cells }) =>
          cells[index] === undefined ? "–" : <Figure panel={panel} series={cells[index]} />,
        compare: (a, b) => rank(a) - rank(b),
      };
    }),
  ];
  const compare = columns.find(({ id }) => id === sort?.column)?.compare;
  const sorted =
    compare === undefined
      ? rows
      : [...rows].sort((a, b) => (sort?.isDescending ? compare(b, a) : compare(a, b)));
  return (
    <>
      <Table
        label={panel.title}
        columns={columns}
        rows={sorted.slice(0, ROWS_MAX)}
        rowKey={({ id }) => `${id}`}
        sort={sort}
        onSort={setSort}
      />
      {rows.length > ROWS_MAX && <p class="ui-chart-note">{t.shown(ROWS_MAX, rows.length)}</p>}
    </>
  );
}
