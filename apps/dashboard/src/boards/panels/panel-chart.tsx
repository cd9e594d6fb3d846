import type { BoardPanel, BoardThreshold } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { Chart } from "../../charts/chart.tsx";
import { emptyReasonOf, figuresOf, lineOf, timesOf } from "../../charts/chart-data.ts";
import { messages } from "../../charts/messages.ts";
import type { Threshold } from "../../charts/plot-options.ts";
import { DAY_MS } from "../../explore/result-rows.ts";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { displayOf } from "./display.ts";
import { groupBy } from "./group-by.ts";
import { type PanelSeries, unitOf } from "./panel-series.ts";
import type { PanelData } from "./use-panel-data.ts";

interface PanelChartProps {
  readonly panel: BoardPanel;
  readonly data: PanelData;
  readonly series: readonly PanelSeries[];
  readonly earlier: readonly PanelSeries[];
}

/** The height of a line of the grid with its gap, as in `boards.css`. */
const LINE_PX = 40;
const TITLE_PX = 52;
const LEGEND_PX = 48;
const PLOT_PX_MIN = 100;

/** The lines of a time series panel. Series with different units never share an axis, so each unit has its own chart. */
export function PanelChart({ panel, data, series, earlier }: PanelChartProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const mainUnit = series.some(({ unit }) => unit === panel.unit)
    ? panel.unit
    : unitOf(panel, 0, data.results[0]?.series);
  const charts = useMemo(() => {
    const { grid, interval } = data;
    const axes = groupBy([...series, ...earlier], axisOf);
    if (axes.size === 0) axes.set("", []);
    return [...axes].map(([axis, [first]]) => {
      const { unit, display, queryIndex } = first ?? {
        unit: unitOf(panel, 0),
        display: displayOf(panel, 0),
        queryIndex: 0,
      };
      // Colours follow the order of the lines, which must not change between refreshes.
      const linesOf = (all: readonly PanelSeries[]) =>
        all
          .filter((each) => axisOf(each) === axis)
          .sort(
            (a, b) => a.queryIndex - b.queryIndex || a.name.localeCompare(b.name, "en", { numeric: true }),
          )
          .map((each) => ({ ...lineOf(each.name, grid, each), notation: each.display }));
      const compared = linesOf(earlier).map(({ name, ...line }) => ({
        name: t.earlier(name, format.duration(DAY_MS)),
        ...line,
        comparedWith: name,
      }));
      // The panel's thresholds and bounds are in its main unit.
      const limits = unit === mainUnit ? display : panel.queries[queryIndex]!.display;
      const own = new Set(
        axes.get(axis)!.flatMap((each) => panel.queries[each.queryIndex]!.display?.thresholds ?? []),
      );
      const peak = axes.get(axis)!.reduce((max, each) => Math.max(max, figuresOf(each).max ?? 0), 0);
      // A threshold beyond the scale, such as 70 for a ratio, would stretch the axis and flatten the lines.
      const top = Math.max(2 * peak, limits?.max ?? (unit === "ratio" ? 1 : Number.POSITIVE_INFINITY));
      const thresholds = [...new Set([...(unit === mainUnit ? panel.thresholds : []), ...own])]
        .flatMap(thresholdLine)
        .filter(({ value }) => value <= top);
      return {
        axis,
        unit,
        display,
        limits,
        thresholds,
        data: { timesMs: timesOf(grid), lines: [...linesOf(series), ...compared], interval },
      };
    });
  }, [series, earlier, format]);
  const heightPx = Math.max(
    PLOT_PX_MIN,
    Math.floor((panel.height * LINE_PX - TITLE_PX) / charts.length) - LEGEND_PX,
  );
  return (
    <>
      {charts.map((chart) => (
        <Chart
          key={chart.axis}
          title={panel.title}
          isBare
          data={chart.data}
          unit={chart.unit === "timestamp" ? "none" : chart.unit}
          heightPx={heightPx}
          emptyReason={emptyReasonOf({ ...data.results[0]!, interval: data.interval })}
          notation={chart.display}
          thresholds={chart.thresholds}
          axisMax={chart.limits?.max ?? null}
          fromZero={chart.limits?.min === 0}
        />
      ))}
    </>
  );
}

function axisOf({ unit, display }: PanelSeries): string {
  return [unit, display.prefix, display.suffix].join();
}

function thresholdLine({ value, tone }: BoardThreshold): Threshold | [] {
  return value === undefined ? [] : { value, tone: tone === "bad" || tone === "warning" ? tone : "neutral" };
}
