import type { BoardPanel } from "@mon/proto";
import type { VNode } from "preact";
import { notable } from "../../charts/notable.ts";
import { useLimit } from "../../charts/use-limit.tsx";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { Icon } from "../../ui/icon.tsx";
import { messages } from "../messages.ts";
import { textOf, toneOf } from "./display.ts";
import { type PanelSeries, rankingsOf } from "./panel-series.ts";
import { ScrollingValues } from "./scrolling-values.tsx";
import { urgentFirst } from "./urgency.ts";

export interface FiguresProps {
  readonly panel: BoardPanel;
  readonly series: readonly PanelSeries[];
}

const FIGURES_MAX = 48;
const ARC = "M8 50a42 42 0 0184 0";

/** The value of a series with its unit. A symbol goes with the colour of a warning or a critical value. */
export function Figure({ value, unit, display }: Pick<PanelSeries, "value" | "unit" | "display">): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const tone = toneOf(value, display);
  return (
    <span
      class={`board-figure is-${tone}`}
      title={value === undefined ? (display.missing ? t.noSeries : t.notANumber) : `${value}`}
    >
      {(tone === "warning" || tone === "bad") && (
        <>
          {/* Before a number, the usual cross would read as a multiplication. */}
          <Icon name={tone === "bad" ? "critical" : tone} />
          <span class="hidden">{t.tones[tone]}</span>
        </>
      )}
      <data value={value}>{textOf(value, unit, display, format)}</data>
    </span>
  );
}

export function Stats({ panel, series }: FiguresProps): VNode {
  if (series.length === 1 && panel.queries.length === 1)
    return (
      <p class="board-stat">
        <Figure {...series[0]!} />
      </p>
    );
  return <FigureList panel={panel} series={series} />;
}

/** An arc for a single series, and bars for several. */
export function Gauges({ panel, series }: FiguresProps): VNode {
  const highest = series.reduce(
    (max, each) => Math.max(max, each.value ?? 0),
    Math.max(0, ...panel.thresholds.map(({ value = 0 }) => value)),
  );
  const fillOf = ({ value, unit, display }: PanelSeries): { percent: number; tone: string } => {
    const { min = 0, max = unit === "ratio" ? 1 : unit === "percent" ? 100 : highest } = display;
    return {
      percent: 100 * Math.min(1, Math.max(0, ((value ?? min) - min) / (max - min) || 0)),
      tone: toneOf(value, display),
    };
  };
  if (series.length > 1 || panel.queries.length > 1) {
    const bar = (each: PanelSeries): VNode => {
      const { percent, tone } = fillOf(each);
      return (
        <span class={`board-bar is-${tone}`}>
          <span style={{ width: `${percent}%` }} />
        </span>
      );
    };
    return <FigureList panel={panel} series={series} bar={bar} />;
  }
  const { percent, tone } = fillOf(series[0]!);
  return (
    <div class={`board-gauge is-${tone}`}>
      <svg viewBox="0 0 100 54" aria-hidden="true">
        <path d={ARC} />
        <path d={ARC} pathLength={100} stroke-dasharray={`${percent} 100`} />
      </svg>
      <Figure {...series[0]!} />
    </div>
  );
}

function FigureList({ panel, series, bar }: FiguresProps & { bar?: (series: PanelSeries) => VNode }): VNode {
  const [count, rest] = useLimit(FIGURES_MAX, series.length);
  const shown = notable(series, count, () =>
    panel.queries.flatMap((_, index) =>
      rankingsOf(series.map((each) => (each.queryIndex === index ? each : undefined))),
    ),
  );
  return (
    <>
      <ScrollingValues cells={series}>
        {(isTooLong) => (
          // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
          <ul class={bar === undefined ? "board-stats" : "board-bars"} tabIndex={0} aria-label={panel.title}>
            {(isTooLong ? urgentFirst(shown, (each) => [each], series) : shown).map((each, index) => (
              <li key={index}>
                <span class="muted" title={each.name}>
                  {each.name}
                </span>
                <Figure {...each} />
                {bar?.(each)}
              </li>
            ))}
          </ul>
        )}
      </ScrollingValues>
      {rest}
    </>
  );
}
