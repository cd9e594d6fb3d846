import type { VNode } from "preact";
import { type ChartValue, statisticsOf, varies } from "./chart-data.ts";

interface SparklineProps {
  /** Evenly spaced values. */
  readonly values: readonly ChartValue[];
  /** The accessible name. Without it the sparkline is hidden from screen readers. */
  readonly label?: string;
  /** The extent of the value axis. The default is that of the values. */
  readonly span?: readonly [min: number, max: number];
  /** A shaded part, as shares of the width from 0 to 1. */
  readonly band?: readonly [start: number, end: number];
  readonly heightPx?: number;
}

/** A small line without axes, as wide as its container. It is cheap enough for every row of a table. */
export function Sparkline({ values, label, span, band, heightPx = 24 }: SparklineProps): VNode {
  const statistics = statisticsOf(values);
  const [min, max] = span ?? [statistics.min ?? 0, statistics.max ?? 0];
  let path = "";
  let isDrawing = false;
  for (const [index, value] of values.entries()) {
    if (value === undefined) continue;
    if (value !== null && Number.isFinite(value)) {
      const x = (100 * index) / Math.max(1, values.length - 1);
      const y = varies(min, max) ? 95 - (90 * (value - min)) / (max - min) : 50;
      // The empty segment after a move makes an isolated value visible as a dot.
      path += isDrawing ? `L${x.toFixed(1)} ${y.toFixed(1)}` : `M${x.toFixed(1)} ${y.toFixed(1)}h0`;
    }
    isDrawing = value !== null && Number.isFinite(value);
  }
  return (
    <svg
      class="ui-sparkline"
      viewBox="0 0 100 100"
      preserveAspectRatio="none"
      height={heightPx}
      role="img"
      aria-label={label}
      aria-hidden={label === undefined}
    >
      {band !== undefined && <rect x={100 * band[0]} width={100 * (band[1] - band[0])} height="100" />}
      <path d={path} />
    </svg>
  );
}
