import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { Chart, type ChartAppearance } from "./chart.tsx";
import type { ChartData } from "./chart-data.ts";

/** One reading of a value. */
interface HistoryPoint {
  readonly timeMs: number;
}

interface HistoryLine<Point> {
  readonly name: string;
  readonly value: (point: Point) => number | null;
}

interface HistoryChartProps<Point> extends ChartAppearance {
  readonly points: readonly Point[];
  readonly lines: readonly HistoryLine<Point>[];
}

/** The time axis spans at least this, so that the first seconds are not stretched. */
const SPAN_MS_MIN = 60_000;
/** If two readings are further apart than this, the page was hidden, and the line has a gap. */
const GAP_MS = 10_000;

/** A chart of a broker's status over time, from the readings that the page has taken. */
export function HistoryChart<Point extends HistoryPoint>({
  points,
  lines,
  ...appearance
}: HistoryChartProps<Point>): VNode {
  const hasGaps = !appearance.isStepped;
  const data = useMemo(() => chartDataOf(points, lines, hasGaps), [points, appearance.title]);
  return <Chart heightPx={140} fromZero data={data} emptyReason={{ kind: "notRead" }} {...appearance} />;
}

function chartDataOf<Point extends HistoryPoint>(
  points: readonly Point[],
  lines: readonly HistoryLine<Point>[],
  hasGaps: boolean,
): ChartData {
  const rows = points.flatMap((point, index): { timeMs: number; point?: Point }[] => {
    const { timeMs } = point;
    const isAfterGap = hasGaps && timeMs - (points[index - 1]?.timeMs ?? timeMs) > GAP_MS;
    return isAfterGap ? [{ timeMs: timeMs - 1 }, { timeMs, point }] : [{ timeMs, point }];
  });
  const endMs = rows.at(-1)?.timeMs ?? 0;
  return {
    timesMs: rows.map(({ timeMs }) => timeMs),
    lines: lines.map(({ name, value }) => ({
      name,
      values: rows.map(({ point }) => (point === undefined ? null : value(point))),
    })),
    interval: { startMs: Math.min(rows[0]?.timeMs ?? 0, endMs - SPAN_MS_MIN), endMs },
  };
}
