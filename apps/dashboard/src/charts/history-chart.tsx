import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { formatValue, type Unit } from "../i18n/unit.ts";
import type { FrameValue } from "./frame.ts";
import { lineStyle } from "./palette.ts";
import { Plot } from "./plot.tsx";
import { Swatch } from "./swatch.tsx";
import { useWidth } from "./use-width.ts";

/** A look at something that changes. */
interface HistoryPoint {
  readonly timeMs: number;
}

interface HistoryChartProps<Point extends HistoryPoint> {
  readonly title: string;
  readonly unit: Unit;
  readonly points: readonly Point[];
  readonly lines: readonly HistoryLine<Point>[];
  /** Whether a value holds until the next point, so that the lines are steps. */
  readonly isStepped?: boolean;
  /** Between points that are further apart the line has a gap, in seconds. */
  readonly gapS?: number;
}

interface HistoryLine<Point extends HistoryPoint> {
  readonly name: string;
  readonly value: (point: Point) => number | null;
}

const HEIGHT_PX = 150;
/** The time axis spans this at least, so that the first seconds do not stretch. */
const SPAN_S_MIN = 60;
/** Between readings that are further apart than this the page was hidden. */
const REST_S = 10;

/** A figure of the broker over time, from what the page has seen of it. */
export function HistoryChart<Point extends HistoryPoint>({
  title,
  unit,
  points,
  lines,
  isStepped = false,
  gapS = REST_S,
}: HistoryChartProps<Point>): VNode {
  const [card, width] = useWidth<HTMLElement>();
  const [cursor, setCursor] = useState<number | null>(null);
  // The lines of a chart do not change, their points do.
  const { seconds, values } = useMemo(() => columnsOf(points, lines, isStepped, gapS), [points]);
  const end = seconds.at(-1) ?? 0;
  const start = Math.min(seconds[0] ?? 0, end - SPAN_S_MIN);
  const at = cursor ?? seconds.length - 1;
  return (
    <figure class="card chart" ref={card}>
      <figcaption>
        <h3>{title}</h3>
        <ul class="legend">
          {lines.map((line, index) => {
            const value = values[index]?.[at] ?? undefined;
            return (
              <li key={line.name}>
                <Swatch style={lineStyle(index)} />
                <span class="name">{line.name}</span>
                <data value={value}>{formatValue(value, unit)}</data>
              </li>
            );
          })}
        </ul>
      </figcaption>
      <Plot
        widthPx={width}
        heightPx={HEIGHT_PX}
        seconds={seconds}
        lines={values}
        styles={lines.map((_, index) => lineStyle(index))}
        unit={unit}
        axisMax={null}
        fromZero
        span={[start, end]}
        onCursor={setCursor}
      />
    </figure>
  );
}

/**
 * Points as columns. Where the page rested there is an instant without values, which is drawn as a gap; steps have the value
 * before at each point.
 */
function columnsOf<Point extends HistoryPoint>(
  points: readonly Point[],
  lines: readonly HistoryLine<Point>[],
  isStepped: boolean,
  gapS: number,
): { seconds: number[]; values: FrameValue[][] } {
  const seconds: number[] = [];
  const values: FrameValue[][] = lines.map(() => []);
  for (const point of points) {
    const second = point.timeMs / 1_000;
    const before = seconds.at(-1);
    if (before !== undefined && (isStepped || second - before > gapS)) {
      seconds.push(isStepped ? second : second - 1);
      for (const column of values) column.push(isStepped ? column.at(-1) : null);
    }
    seconds.push(second);
    for (const [index, line] of lines.entries()) values[index]!.push(line.value(point));
  }
  return { seconds, values };
}
