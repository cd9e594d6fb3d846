import type { VNode } from "preact";
import { formatValue } from "../i18n/unit.ts";

interface MeterProps {
  /** From 0 to 1; undefined if it is not known. */
  readonly ratio: number | undefined;
  /** The text beside the bar. The default is the ratio as a percentage. */
  readonly text?: string;
  /** From these ratios on, the bar is amber and red. The defaults are 0.8 and 0.9; null keeps the bar neutral. */
  readonly limits?: readonly [warning: number, bad: number] | null;
}

/** A figure with a bar that shows its share of a whole. */
export function Meter({ ratio, text = formatValue(ratio, "ratio"), limits = [0.8, 0.9] }: MeterProps): VNode {
  const share = Math.min(1, Math.max(0, ratio || 0));
  const tone = limits === null || share < limits[0] ? "neutral" : share < limits[1] ? "warning" : "bad";
  return (
    <span class={`ui-meter is-${tone}`}>
      <data value={ratio}>{text}</data>
      <span class="ui-meter-bar" aria-hidden="true">
        <span style={{ width: `${share * 100}%` }} />
      </span>
    </span>
  );
}
