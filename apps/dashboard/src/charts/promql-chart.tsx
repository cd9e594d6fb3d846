import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { ResultSeries } from "../api/promql.ts";
import { type RangeResult, useRangePromql } from "../api/use-promql.ts";
import { useMessages } from "../i18n/language.ts";
import type { Unit } from "../i18n/unit.ts";
import { useFormat } from "../i18n/use-format.ts";
import type { Interval } from "../time/time-range.ts";
import { ButtonLink } from "../ui/button.tsx";
import { Chart, type ChartAppearance } from "./chart.tsx";
import { type ChartData, emptyReasonOf, lineOf, seriesNamer, timesOf } from "./chart-data.ts";
import { messages } from "./messages.ts";

interface ResultChartProps extends ChartAppearance {
  /** Names a line. The default joins the values of the labels that tell the series apart. */
  readonly nameOf?: (labels: ResultSeries["labels"]) => string;
  /** Adds dashed lines with the values of this much earlier, such as a day. */
  readonly compareOffsetMs?: number | undefined;
}

interface PromqlChartProps extends ResultChartProps {
  readonly query: string;
  /** A fixed interval to show instead of the page's time range. */
  readonly interval?: Interval | undefined;
  /** Derives the unit from the result, in place of `unit`. */
  readonly unitOf?: (series: readonly ResultSeries[]) => Unit;
  readonly pointsMax?: number;
  /** Whether the title has a link to the query in Explore. The default is true. */
  readonly linksToExplore?: boolean;
}

/** A chart of a PromQL query over the page's time range. */
export function PromqlChart(props: PromqlChartProps): VNode {
  const {
    query,
    interval,
    pointsMax = 300,
    compareOffsetMs = 0,
    linksToExplore = true,
    nameOf,
    title,
  } = props;
  const t = useMessages(messages);
  const format = useFormat();
  const options = { interval, pointsMax, keepsPrevious: true };
  const current = useRangePromql(query, options);
  const earlier = useRangePromql(compareOffsetMs > 0 ? query : null, {
    ...options,
    offsetMs: compareOffsetMs,
  });
  const data = useMemo(() => {
    const earlierName = (name: string): string => t.earlier(name, format.duration(compareOffsetMs));
    if (current.data === undefined) return undefined;
    const earlierSeries = earlier.data?.series ?? [];
    const name = nameOf ?? seriesNamer([...current.data.series, ...earlierSeries], title);
    return chartData(current.data, earlierSeries, name, earlierName);
  }, [current.data, earlier.data, title, format]);
  const explore = linksToExplore && current.data !== undefined && (
    <ButtonLink
      variant="quiet"
      isSmall
      icon="explore"
      to="/explore"
      params={{ expr: query, title, unit: props.unit ?? null }}
      title={t.explore}
      aria-label={t.explore}
    />
  );
  return (
    <Chart
      {...props}
      {...(props.unitOf && { unit: props.unitOf(current.data?.series ?? []) })}
      data={data}
      emptyReason={emptyReasonOf(current.data)}
      isLoading={current.isLoading}
      error={current.error ?? earlier.error}
      onRetry={current.reload}
      warnings={[...new Set([...(current.data?.warnings ?? []), ...(earlier.data?.warnings ?? [])])]}
      actions={
        <>
          {props.actions}
          {explore}
        </>
      }
    />
  );
}

/** Converts the result of a range query, and the series that it is compared with, to the lines of a chart. */
export function chartData(
  { series, grid, interval }: RangeResult,
  earlier: readonly ResultSeries[],
  nameOf: (labels: ResultSeries["labels"]) => string,
  earlierName: (name: string) => string,
): ChartData {
  const lines = series.map((each) => lineOf(nameOf(each.labels), grid, each));
  const comparisons = earlier.map((each) => {
    const comparedWith = nameOf(each.labels);
    return { ...lineOf(earlierName(comparedWith), grid, each), comparedWith };
  });
  // Colours follow the order of the lines, which must not change between refreshes.
  lines.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  return { timesMs: timesOf(grid), lines: [...lines, ...comparisons], interval };
}
