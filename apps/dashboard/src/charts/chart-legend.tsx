import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { formatValue, type Unit } from "../i18n/unit.ts";
import { type Column, Table } from "../ui/table.tsx";
import { endOf, figuresOf, type StyledLine } from "./chart-data.ts";
import { LineEnd } from "./line-end.tsx";
import { messages } from "./messages.ts";
import { Swatch } from "./swatch.tsx";

interface ChartLegendProps {
  readonly lines: readonly StyledLine[];
  readonly timesMs: readonly number[];
  readonly unit: Unit;
  readonly isTable: boolean;
  /** The name of the only line that is shown. */
  readonly isolated: string | null;
  readonly onIsolate: (name: string | null) => void;
  readonly onHighlight: (line: StyledLine | null) => void;
}

/** The names of the lines with their last values, or as a table with their statistics. A click shows one line alone. */
export function ChartLegend({
  lines,
  timesMs,
  unit,
  isTable,
  isolated,
  onIsolate,
  onHighlight,
}: ChartLegendProps): VNode {
  const t = useMessages(messages);
  const rows = lines.map((line, index) => ({ line, index, statistics: figuresOf(line) }));
  type Row = (typeof rows)[number];
  const figure = (value: number | undefined, { notation }: StyledLine): VNode => (
    <data value={value}>{formatValue(value, unit, notation)}</data>
  );
  const toggle = ({ line }: Row): VNode => {
    const name = line.comparedWith ?? line.name;
    return (
      <button
        type="button"
        class={isolated === null || isolated === name ? "ui-chart-series" : "ui-chart-series is-off"}
        title={`${line.name}\n${t.isolate}`}
        aria-pressed={isolated === name}
        onClick={() => onIsolate(isolated === name ? null : name)}
        onPointerEnter={() => onHighlight(line)}
        onPointerLeave={() => onHighlight(null)}
      >
        <Swatch style={line.style} />
        <span>{line.name}</span>
      </button>
    );
  };
  if (isTable) {
    const columns: Column<Row>[] = [
      {
        id: "name",
        title: t.legend,
        isRowHeader: true,
        cell: (row) => (
          <>
            {toggle(row)} <LineEnd line={row.line} timesMs={timesMs} />
          </>
        ),
      },
      ...(["last", "min", "mean", "max"] as const).map((id) => ({
        id,
        title: t.statistics[id],
        isNumeric: true,
        ...((id === "min" || id === "mean") && { shownFrom: "tablet" as const }),
        cell: ({ statistics, line }: Row) => figure(statistics[id], line),
      })),
    ];
    return <Table label={t.legend} columns={columns} rows={rows} rowKey={({ index }) => `${index}`} />;
  }
  // The list scrolls, so lines that have ended come first, unless most have.
  const ended = rows.filter(({ line }) => endOf(line, timesMs) !== undefined);
  const listed = 2 * ended.length < rows.length ? [...new Set([...ended, ...rows])] : rows;
  return (
    <ul class="ui-chart-legend" aria-label={t.legend}>
      {listed.map((row) => (
        <li key={row.index}>
          {toggle(row)}
          {figure(row.statistics.last, row.line)}
          <LineEnd line={row.line} timesMs={timesMs} />
        </li>
      ))}
    </ul>
  );
}
