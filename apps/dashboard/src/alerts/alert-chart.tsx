import type { VNode } from "preact";
import { useAnswer } from "../api/use-answer.ts";
import { HistoryChart } from "../charts/history-chart.tsx";
import { usePageTools } from "../shell/page-context.ts";
import { pointsOf, withoutThreshold } from "./alert-history.ts";
import type { FiringAlert } from "./alerts.ts";

const SPAN_MS = 3_600_000;
const STEP_MS = 30_000;

/** The value that an alert watches, over the last hour. */
export function AlertChart({ alert: { query, labels } }: { readonly alert: FiringAlert }): VNode {
  const { broker, clock } = usePageTools();
  const watched = withoutThreshold(query);
  const ask = async (signal: AbortSignal) => {
    const endMs = Math.round(clock.now());
    try {
      const series = await broker.promql(
        watched,
        { startMs: endMs - SPAN_MS, endMs, stepMs: STEP_MS },
        signal,
      );
      return pointsOf(series, labels);
    } catch (error) {
      return `No chart: ${error instanceof Error ? error.message : error}.`;
    }
  };
  const answer = useAnswer(watched, ask, STEP_MS) ?? "Loading …";
  if (typeof answer === "string") return <p class="muted">{answer}</p>;
  if (answer.length === 0) return <p class="muted">No stored values in the last hour.</p>;
  const lines = [
    { name: "last hour", value: ({ value }: { value: number }) => (Number.isFinite(value) ? value : null) },
  ];
  return (
    <HistoryChart title={watched} unit="none" points={answer} lines={lines} gapS={STEP_MS / 1_000 + 1} />
  );
}
