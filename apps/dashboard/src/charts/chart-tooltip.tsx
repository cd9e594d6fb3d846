import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { messages } from "./messages.ts";
import { extremes, notable } from "./notable.ts";
import type { PlotModel } from "./plot-options.ts";
import { Swatch } from "./swatch.tsx";

const ROWS_MAX = 10;

interface ChartTooltipProps {
  readonly model: PlotModel;
  readonly index: number;
  /** The point beside which it appears, in the window's coordinates. */
  readonly x: number;
  readonly y: number;
}

/** The values of all lines at one timestamp, highest first. */
export function ChartTooltip({ model, index, x, y }: ChartTooltipProps): VNode | null {
  const t = useMessages(messages);
  const { timesMs, lines, format, unit, bands = [] } = model;
  const atMs = timesMs[index];
  if (atMs === undefined) return null;
  const rows = lines
    .flatMap((line) => (typeof line.values[index] === "number" ? { line, value: line.values[index] } : []))
    .sort((a, b) => b.value - a.value);
  const shown = notable(rows, ROWS_MAX, () => [
    [...rows.keys()],
    ...extremes(rows.map(({ value }) => value)),
  ]);
  const { clientWidth, clientHeight } = document.documentElement;
  const position = {
    ...(x < clientWidth / 2 ? { left: `${x + 14}px` } : { right: `${clientWidth - x + 14}px` }),
    ...(y < clientHeight * 0.6 ? { top: `${y}px` } : { bottom: `${clientHeight - y}px` }),
  };
  const labels = new Set(
    bands
      .filter(({ startMs, endMs }) => startMs <= atMs && atMs <= endMs)
      .flatMap(({ label }) => label ?? []),
  );
  return (
    <div class="ui-chart-tooltip" style={position}>
      <p class="muted">{[format.dateTime(atMs, true), ...labels].join(" · ")}</p>
      {shown.map(({ line, value }) => (
        <p key={line}>
          <Swatch style={line.style} />
          <span>{line.name}</span> <strong>{format.value(value, unit, line.notation)}</strong>
        </p>
      ))}
      {rows.length > ROWS_MAX && <p class="muted">{t.more(rows.length - ROWS_MAX)}</p>}
    </div>
  );
}
