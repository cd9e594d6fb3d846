import type { ConnectError } from "@connectrpc/connect";
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { ErrorState, Loading, PartialResult, RefreshError } from "../ui/states.tsx";
import { type ChartData, type EmptyReason, figuresOf, type StyledLine, styledLines } from "./chart-data.ts";
import { ChartLegend } from "./chart-legend.tsx";
import { ChartPlot } from "./chart-plot.tsx";
import { ChartValues } from "./chart-values.tsx";
import { LineEnd } from "./line-end.tsx";
import { messages } from "./messages.ts";
import type { PlotModel, PlotStyle } from "./plot-options.ts";
import { useLimit } from "./use-limit.tsx";

/** There are this many line styles. */
const LINES_FIRST = 24;

/** How a chart looks, wherever its data comes from. */
export interface ChartAppearance extends PlotStyle {
  readonly title: string;
  /** The height of the drawing. The default is 180 px. */
  readonly heightPx?: number;
  /** The default is a list, or for a single line its last value beside the title. */
  readonly legend?: "list" | "table" | "none";
  /** Whether the chart has no card and no visible title, for use within another card. */
  readonly isBare?: boolean;
  /** Buttons beside the title. */
  readonly actions?: ComponentChildren;
}

interface ChartProps extends ChartAppearance {
  /** Undefined while it is loading. Keep its identity between renders, or the chart is redrawn. */
  readonly data: ChartData | undefined;
  /** Whether `data` is about to be replaced. */
  readonly isLoading?: boolean;
  readonly error?: ConnectError | undefined;
  readonly onRetry?: () => void;
  /** Shown if the data has no values. */
  readonly emptyReason?: EmptyReason | undefined;
  /** Why the data may be incomplete. */
  readonly warnings?: readonly string[] | undefined;
}

/** Lines over time, with a legend, a tooltip, and a selection that offers "Zoom" and "What changed?". */
export function Chart(props: ChartProps): VNode {
  const { title, data, error, unit = "none", heightPx = 180, isBare = false, legend } = props;
  const format = useFormat();
  const { zone } = useTimeRange();
  const [chosen, setChosen] = useState<string | null>(null);
  const [highlighted, setHighlighted] = useState<StyledLine | null>(null);

  const total = data?.lines.filter(({ comparedWith }) => comparedWith === undefined).length ?? 0;
  const [linesMax, rest] = useLimit(LINES_FIRST, total);
  const lines = useMemo(() => styledLines(data?.lines ?? [], linesMax), [data, linesMax]);
  const isolated = lines.some((line) => (line.comparedWith ?? line.name) === chosen) ? chosen : null;
  const shown = useMemo(
    () => lines.filter((line) => isolated === null || (line.comparedWith ?? line.name) === isolated),
    [lines, isolated],
  );
  const timesMs = data?.timesMs ?? [];
  const lastMs = timesMs.at(-1) ?? 0;
  const interval = data?.interval ?? { startMs: Math.min(timesMs[0] ?? 0, lastMs - 1_000), endMs: lastMs };
  const model: PlotModel = { ...props, timesMs, lines: shown, interval, format, zone };
  const values = useMemo(() => <ChartValues title={title} model={model} />, [title, shown, format, unit]);

  const hasValues = lines.some((line) => line.values.some((value) => typeof value === "number"));
  const hasHeadline = legend === undefined && lines.length === 1 && !isBare;
  const last = hasHeadline ? figuresOf(lines[0]!).last : undefined;
  return (
    <figure
      class={isBare ? "ui-chart is-bare" : "ui-chart ui-card"}
      aria-label={title}
      aria-busy={props.isLoading}
    >
      {!isBare && (
        <div class="ui-chart-head">
          <h2 title={title}>{title}</h2>
          {last !== undefined && <data value={last}>{format.value(last, unit)}</data>}
          {hasHeadline && <LineEnd line={lines[0]!} timesMs={timesMs} />}
          {props.actions}
        </div>
      )}
      {hasValues ? (
        <>
          <ChartPlot
            title={title}
            model={model}
            heightPx={heightPx}
            highlighted={
              highlighted !== null && shown.includes(highlighted) ? shown.indexOf(highlighted) : null
            }
          />
          {legend !== "none" && !hasHeadline && (
            <ChartLegend
              lines={lines}
              timesMs={timesMs}
              unit={unit}
              isTable={legend === "table"}
              isolated={isolated}
              onIsolate={setChosen}
              onHighlight={setHighlighted}
            />
          )}
          {rest}
          {values}
        </>
      ) : (
        <div class="ui-chart-blank" style={{ minHeight: `${heightPx}px` }}>
          {data !== undefined ? (
            <NoData reason={props.emptyReason} />
          ) : error === undefined ? (
            <Loading />
          ) : (
            <ErrorState error={error} onRetry={props.onRetry} />
          )}
        </div>
      )}
      {data !== undefined && error !== undefined && <RefreshError error={error} />}
      <PartialResult warnings={props.warnings ?? []} />
    </figure>
  );
}

function NoData({ reason }: { reason: EmptyReason | undefined }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const explain = (why: EmptyReason): string => {
    if (why.kind === "ended") return t.empty.ended(format.dateTime(why.lastSampleMs));
    return why.kind === "shortRange"
      ? t.empty.shortRange(format.duration(why.intervalMs))
      : t.empty[why.kind];
  };
  return (
    <p class="ui-chart-empty">
      <strong>{t.noData}</strong>
      {reason !== undefined && <span>{explain(reason)}</span>}
    </p>
  );
}
