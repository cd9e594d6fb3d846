import uPlot from "uplot";
import type { Format } from "../i18n/format.ts";
import { formatTicks, isBinary, type Notation, type Unit } from "../i18n/unit.ts";
import type { Interval } from "../time/time-range.ts";
import { type StyledLine, varies } from "./chart-data.ts";

type MarkTone = "neutral" | "warning" | "bad";

/** A horizontal line, which the value axis always includes. */
export interface Threshold {
  readonly value: number;
  readonly label?: string;
  /** The default is `bad`. */
  readonly tone?: MarkTone;
}

/** A shaded interval, such as the time in which an alert fired. */
export interface Band extends Interval {
  /** Shown in the tooltip. */
  readonly label?: string;
  /** The default is `neutral`. */
  readonly tone?: MarkTone;
}

/** How the values of a chart are drawn. */
export interface PlotStyle {
  readonly unit?: Unit;
  readonly notation?: Notation | undefined;
  /** The value axis reaches at least this far, such as 1 for a ratio. */
  readonly axisMax?: number | null;
  /** Whether the value axis starts at zero even if all values are close together and far from it. */
  readonly fromZero?: boolean;
  /** Whether a value holds until the next one. */
  readonly isStepped?: boolean;
  readonly thresholds?: readonly Threshold[];
  readonly bands?: readonly Band[];
}

/** Everything that uPlot draws. */
export interface PlotModel extends PlotStyle {
  readonly timesMs: readonly number[];
  readonly lines: readonly StyledLine[];
  readonly interval: Interval;
  readonly format: Format;
  readonly zone: string;
}

/** The divisions of an axis in bytes are powers of two. */
const BINARY_INCREMENTS = Array.from({ length: 70 }, (_, power) => 2 ** (power - 10));
const PADDING_RIGHT_PX = 20;
/** The approximate width of a character on an axis. */
const CHARACTER_PX = 6.2;
const TONE_COLOURS = { neutral: "--accent", warning: "--warning", bad: "--bad" } as const;

/**
 * Returns the extent of the value axis. It starts at zero, so that heights can be compared, unless all values lie within a fifth of
 * the greatest: then their changes are what matters.
 */
function valueSpan(dataMin: number | null, dataMax: number | null, style: PlotStyle): [number, number] {
  const { axisMax = null, fromZero = false, thresholds = [] } = style;
  const values = [dataMin, dataMax, ...thresholds.map(({ value }) => value)].filter(
    (value) => value !== null,
  );
  if (values.length === 0) return [0, axisMax ?? 1];
  const [min, max] = [Math.min(...values), Math.max(...values)];
  if (!fromZero && axisMax === null && varies(min, max) && min > max * 0.8) {
    const margin = (max - min) * 0.15;
    return [min - margin, max + margin];
  }
  if (axisMax !== null && min >= 0 && max <= axisMax) return [0, axisMax];
  const [bottom, top] = [Math.min(0, min * 1.08), Math.max(0, max * 1.08, axisMax ?? 0)];
  return [bottom, bottom === top ? 1 : top];
}

/** Returns the indexes of values between two gaps, which a line alone would not show. */
function isolatedPoints(plot: uPlot, series: number): number[] {
  const values = plot.data[series] as readonly (number | null | undefined)[];
  const isGap = (index: number): boolean => index < 0 || index >= values.length || values[index] === null;
  return values.flatMap((value, index) =>
    typeof value === "number" && isGap(index - 1) && isGap(index + 1) ? index : [],
  );
}

/** Returns uPlot's options. Data, interval, thresholds and bands are read from `model` at each draw. */
export function plotOptions(
  model: { readonly current: PlotModel },
  width: number,
  height: number,
): uPlot.Options {
  const { lines, unit = "none", notation, isStepped, bands = [], format, zone } = model.current;
  const sheet = getComputedStyle(document.body);
  const colour = (name: string): string => sheet.getPropertyValue(name).trim();
  const axis = { stroke: colour("--muted"), font: `11px ${sheet.fontFamily}`, ticks: { show: false } };
  // Only a single line is filled, and not over bands, whose colours the fill would change.
  const isFilled =
    bands.length === 0 && lines.filter(({ comparedWith }) => comparedWith === undefined).length === 1;

  const drawBands = (plot: uPlot): void => {
    const { ctx, bbox } = plot;
    ctx.save();
    ctx.globalAlpha = 0.12;
    for (const { startMs, endMs, tone = "neutral" } of model.current.bands ?? []) {
      const left = Math.max(bbox.left, plot.valToPos(startMs, "x", true));
      const right = Math.min(bbox.left + bbox.width, plot.valToPos(endMs, "x", true));
      ctx.fillStyle = colour(TONE_COLOURS[tone]);
      if (right >= left) ctx.fillRect(left, bbox.top, Math.max(2, right - left), bbox.height);
    }
    ctx.restore();
  };
  const drawThresholds = (plot: uPlot): void => {
    const { ctx, bbox } = plot;
    const px = uPlot.pxRatio;
    ctx.save();
    ctx.font = `${11 * px}px ${sheet.fontFamily}`;
    ctx.textAlign = "left";
    ctx.textBaseline = "middle";
    // An outline in the card's colour keeps a label readable where a line crosses it.
    ctx.strokeStyle = colour("--surface");
    ctx.lineWidth = 4 * px;
    ctx.lineJoin = "round";
    ctx.setLineDash([]);
    for (const { value, label = format.value(value, unit, notation), tone = "bad" } of model.current
      .thresholds ?? []) {
      const y = Math.round(plot.valToPos(value, "y", true));
      ctx.fillStyle = colour(TONE_COLOURS[tone]);
      for (let x = 0; x < bbox.width; x += 8 * px) ctx.fillRect(bbox.left + x, y, 5 * px, px);
      const position = [bbox.left + 4 * px, y + (y - bbox.top < 16 * px ? 10 : -8) * px] as const;
      ctx.strokeText(label, ...position);
      ctx.fillText(label, ...position);
    }
    ctx.restore();
  };

  return {
    width,
    height,
    ms: 1,
    tzDate: (atMs) => uPlot.tzDate(new Date(atMs), zone),
    padding: [10, PADDING_RIGHT_PX, 0, 0],
    legend: { show: false },
    focus: { alpha: 0.2 },
    // All charts share their cursor. Selecting is not left to uPlot, which supports neither touch nor the keyboard.
    cursor: {
      y: false,
      drag: { x: false, y: false },
      points: { size: 6 },
      bind: { dblclick: () => null },
      sync: { key: "chart", scales: ["x", null] },
    },
    scales: {
      x: { time: true, range: () => [model.current.interval.startMs, model.current.interval.endMs] },
      y: { range: (_, min, max) => valueSpan(min, max, model.current) },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 64,
        grid: { show: false },
        values: (plot, ticks, _axis, _space, distanceMs) =>
          ticks.map((tick) => {
            const label = format.tick(tick, distanceMs);
            const roomPx = plot.bbox.width / uPlot.pxRatio - plot.valToPos(tick, "x") + PADDING_RIGHT_PX;
            // A label is centred on its tick, so the last one may not fit.
            return (label.length * CHARACTER_PX) / 2 > roomPx ? "" : label;
          }),
      },
      {
        ...axis,
        size: (_, labels) =>
          Math.max(48, 16 + CHARACTER_PX * Math.max(0, ...(labels ?? []).map(({ length }) => length))),
        gap: 6,
        space: 30,
        grid: { stroke: colour("--grid"), width: 1 },
        ...(isBinary(unit, notation) && { incrs: BINARY_INCREMENTS }),
        values: (_, ticks) => formatTicks(ticks, unit, notation),
      },
    ],
    series: [
      {},
      ...lines.map(({ style, comparedWith }): uPlot.Series => {
        const stroke = colour(`--line-${style.colour}`) + (comparedWith === undefined ? "" : "99");
        return {
          stroke,
          width: 1.5,
          dash: style.dash.map((length) => length * uPlot.pxRatio),
          points: { show: false, size: 4, fill: stroke, filter: isolatedPoints },
          ...(isStepped && { paths: uPlot.paths.stepped!({ align: 1 }) }),
          ...(isFilled && comparedWith === undefined && { fill: colour(`--fill-${style.colour}`) }),
        };
      }),
    ],
    hooks: { drawAxes: [drawBands], draw: [drawThresholds] },
  };
}
