import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { extremes, missing, notable } from "../charts/notable.ts";
import { useLimit } from "../charts/use-limit.tsx";
import { useMessages } from "../i18n/language.ts";
import type { Unit } from "../i18n/unit.ts";
import { useFormat } from "../i18n/use-format.ts";
import { LabelList } from "../ui/badge.tsx";
import { EmptyState } from "../ui/states.tsx";
import { type Column, Table, type TableSort } from "../ui/table.tsx";
import { messages } from "./messages.ts";
import { type Figure, labelNamesOf, type ResultRow } from "./result-rows.ts";

const PAGE_SIZE = 50;
const HIGHEST_FIRST: TableSort = { column: "value", isDescending: true };

interface ResultTableProps {
  readonly rows: readonly ResultRow[];
  readonly figures: readonly Figure[];
  readonly unit: Unit;
  /** Whether the rows keep their order until the user chooses a column. Otherwise the highest value is first. */
  readonly isOrdered: boolean;
}

/** The series of a result with their labels and figures. */
export function ResultTable({ rows, figures, unit, isOrdered }: ResultTableProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const [chosen, setSort] = useState<TableSort>();
  const sort = chosen ?? (isOrdered ? undefined : HIGHEST_FIRST);
  const [count, rest] = useLimit(PAGE_SIZE, rows.length);
  const sorted = useMemo(
    () => (sort === undefined ? rows : sortRows(rows, figures, sort)),
    [rows, figures, sort],
  );
  const shown = useMemo(() => {
    const column = (figure: Figure) => sorted.map((row) => row[figure]);
    return notable(sorted, count, () => [
      [...sorted.keys()],
      ...extremes(column("value")),
      ...extremes(column("max"), column("min")),
      missing(column("value")),
    ]);
  }, [sorted, count]);
  const first = rows[0]?.labels ?? {};
  const names = labelNamesOf(rows);
  const shared =
    rows.length < 2 ? [] : names.filter((name) => rows.every(({ labels }) => labels[name] === first[name]));
  const labelColumns = names
    .filter((name) => !shared.includes(name))
    .map(
      (name): Column<ResultRow> => ({
        id: `label:${name}`,
        title: name === "__name__" ? t.metric : name,
        sorts: "ascending",
        cell: ({ labels }) => (
          <span class="explore-label" title={labels[name]}>
            {labels[name]}
          </span>
        ),
      }),
    );
  const figureColumns = figures.map(
    (id): Column<ResultRow> => ({
      id,
      title: t.figures[id],
      isNumeric: true,
      sorts: "descending",
      cell: (row) => (
        <data value={row[id]} title={row[id]?.toString()}>
          {format.value(row[id], unit)}
        </data>
      ),
    }),
  );
  // The figures follow the first label, so that they are visible without scrolling however many labels there are.
  const columns = [...labelColumns.slice(0, 1), ...figureColumns, ...labelColumns.slice(1)];
  const common = shared.filter((name) => name !== "__name__").map((name) => [name, first[name]!]);
  return (
    <>
      {common.length > 0 && (
        <div class="ui-row explore-shared">
          <span class="explore-caption">{t.sharedLabels}</span>
          <LabelList labels={Object.fromEntries(common)} />
        </div>
      )}
      <Table
        label={t.result}
        columns={columns}
        rows={shown}
        rowKey={({ key }) => key}
        sort={sort}
        onSort={setSort}
        empty={<EmptyState title={t.noSeries} />}
      />
      {rest}
    </>
  );
}

/** Rows without the figure come last in both directions. */
function sortRows(
  rows: readonly ResultRow[],
  figures: readonly Figure[],
  { column, isDescending }: TableSort,
): ResultRow[] {
  const sign = isDescending ? -1 : 1;
  const figure = figures.find((each) => each === column);
  const label = column.slice("label:".length);
  const collator = new Intl.Collator("en", { numeric: true });
  return [...rows].sort((a, b) => {
    if (figure === undefined) return sign * collator.compare(a.labels[label] ?? "", b.labels[label] ?? "");
    const [left, right] = [a[figure], b[figure]];
    if (left === undefined || right === undefined)
      return Number(left === undefined) - Number(right === undefined);
    return sign * (left - right);
  });
}
