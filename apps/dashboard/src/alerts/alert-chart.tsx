import type { Alert, GetAlertResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { type RangeResult, useRangePromql } from "../api/use-promql.ts";
import { Chart } from "../charts/chart.tsx";
import { type ChartLine, emptyReasonOf, lineOf, timesOf } from "../charts/chart-data.ts";
import type { Band } from "../charts/plot-options.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Button } from "../ui/button.tsx";
import { unitOfRule } from "./alert-row.ts";
import { messages } from "./messages.ts";
import { endOf, surroundingsOf } from "./period.ts";

/** The value that an alert's rule watches, with its thresholds and the times in which the alert was pending and firing. */
export function AlertChart({ found, alert }: { found: GetAlertResponse; alert: Alert }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const time = useTimeRange();
  const { clock } = usePageTools();
  const rule = found.group!.rules[0]!;
  const unit = unitOfRule(rule);
  const varying = found.thresholds.find(({ value }) => value === undefined);
  const watched = useRangePromql(found.watchedQuery, { keepsPrevious: true });
  const limit = useRangePromql(varying?.query ?? null, { keepsPrevious: true });
  const data = useMemo(() => {
    if (watched.data === undefined) return undefined;
    const { grid, interval } = watched.data;
    // The alert has the labels of its series, except those that its rule overwrites.
    const ownLine = (name: string, result: RangeResult | undefined): ChartLine[] =>
      (result?.series ?? [])
        .filter(({ labels }) =>
          Object.entries(labels).every(
            ([label, value]) => label === "__name__" || label in rule.labels || alert.labels[label] === value,
          ),
        )
        .slice(0, 1)
        .map((series) => lineOf(name, grid, series));
    const lines = [
      ...ownLine(alert.labels.instance ?? t.value, watched.data),
      ...ownLine(t.page.threshold, limit.data),
    ];
    return { timesMs: timesOf(grid), lines, interval };
  }, [watched.data, limit.data, t]);
  const thresholds = found.thresholds.flatMap(({ operator, value }) =>
    value === undefined ? [] : [{ value, label: `${operator} ${format.value(value, unit)}` }],
  );
  const bands = found.periods.flatMap((period): Band[] => {
    const endMs = endOf(period, clock.now());
    const firedAtMs = Number(period.firedAtMs) || endMs;
    return [
      { startMs: Number(period.activeAtMs), endMs: firedAtMs, tone: "warning", label: t.states.pending },
      { startMs: firedAtMs, endMs, tone: "bad", label: t.states.firing },
    ];
  });
  return (
    <Chart
      title={t.page.chart}
      heightPx={220}
      unit={unit}
      data={data}
      emptyReason={emptyReasonOf(watched.data)}
      thresholds={thresholds}
      bands={bands.filter(({ startMs, endMs }) => startMs < endMs)}
      isLoading={watched.isLoading}
      error={watched.error ?? limit.error}
      onRetry={watched.reload}
      warnings={watched.data?.warnings}
      actions={
        <Button
          isSmall
          variant="quiet"
          icon="zoomIn"
          onClick={() => time.setRange(surroundingsOf(alert, clock.now()))}
        >
          {t.page.zoom}
        </Button>
      }
    />
  );
}
