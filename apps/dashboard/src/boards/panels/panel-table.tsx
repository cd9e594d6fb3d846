import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { notable } from "../../charts/notable.ts";
import { useLimit } from "../../charts/use-limit.tsx";
import { useMessages } from "../../i18n/language.ts";
import { type Column, Table, type TableSort } from "../../ui/table.tsx";
import { messages } from "../messages.ts";
import { displayOf } from "./display.ts";
import { Figure, type FiguresProps } from "./figures.tsx";
import { LEGEND_LABEL, rankingsOf } from "./panel-series.ts";
import { ScrollingValues } from "./scrolling-values.tsx";
import { labelNames, type TableRow, tableRows } from "./table-rows.ts";
import { type Cell, urgentFirst } from "./urgency.ts";

const ROWS_MAX = 200;
const collator = new Intl.Collator("en", { numeric: true });

interface SortedColumn extends Column<TableRow> {
  readonly compare: (a: TableRow, b: TableRow) => number;
}

/** A column for each label and each query. If the rows do not fit, the urgent ones come first until the user sorts them. */
export function PanelTable({ panel, series }: FiguresProps): VNode {
  const t = useMessages(messages);
  const [sort, setSort] = useState<TableSort>();
  const rows = useMemo(() => tableRows(series), [series]);
  // An empty cell can have a colour too.
  const blanks = panel.queries.map((_, index) => ({ value: undefined, display: displayOf(panel, index) }));
  const cellsOf = ({ cells }: TableRow): Cell[] => blanks.map((blank, index) => cells[index] ?? blank);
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
    ...panel.queries.flatMap(({ legend }, index): SortedColumn | [] => {
      const { display } = blanks[index]!;
      if (display.hidden) return [];
      const absent = display.missing ? <Figure value={undefined} unit="none" display={display} /> : "–";
      const rank = ({ cells }: TableRow): number => cells[index]?.value ?? -Number.MAX_VALUE;
      return {
        id: `query ${index}`,
        title: legend.replace(LEGEND_LABEL, "").trim() || (isAlone ? t.value : `${t.value} ${index + 1}`),
        isNumeric: true,
        sorts: "descending",
        cell: ({ cells }) => (cells[index] === undefined ? absent : <Figure {...cells[index]} />),
        compare: (a, b) => rank(a) - rank(b),
      };
    }),
  ];
  const compare = columns.find(({ id }) => id === sort?.column)?.compare;
  const sorted =
    compare === undefined
      ? rows
      : [...rows].sort((a, b) => (sort?.isDescending ? compare(b, a) : compare(a, b)));
  const [count, rest] = useLimit(ROWS_MAX, rows.length);
  const shown = notable(sorted, count, () => [
    compare === undefined ? [] : [...sorted.keys()],
    ...panel.queries.flatMap((_, index) => rankingsOf(sorted.map(({ cells }) => cells[index]))),
  ]);
  return (
    <>
      <ScrollingValues cells={rows.flatMap(cellsOf)}>
        {(isTooLong) => (
          <Table
            label={panel.title}
            columns={columns}
            rows={isTooLong && compare === undefined ? urgentFirst(shown, cellsOf, series) : shown}
            rowKey={({ id }) => `${id}`}
            sort={sort}
            onSort={setSort}
          />
        )}
      </ScrollingValues>
      {rest}
    </>
  );
}
