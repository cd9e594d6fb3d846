import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { HistoryChart } from "../charts/history-chart.tsx";
import { PromqlChart } from "../charts/promql-chart.tsx";
import { useMessages } from "../i18n/language.ts";
import { Segmented } from "../ui/tabs.tsx";
import type { IntakePoint } from "./intake-history.ts";
import { messages } from "./messages.ts";

const SOURCES = ["stored", "live"] as const;

const LATENCIES = [
  { name: "p50", value: (point: IntakePoint) => point.ackP50Ms },
  { name: "p99", value: (point: IntakePoint) => point.ackP99Ms },
];

/** The ingestion rate and latency. The live charts come from the status, so they also work while the store is unavailable. */
export function IntakeCharts({ history }: { history: readonly IntakePoint[] }): VNode {
  const t = useMessages(messages);
  const [source, setSource] = useState<(typeof SOURCES)[number]>("stored");
  return (
    <>
      <div class="ui-row">
        <Segmented
          label={t.charts}
          value={source}
          options={SOURCES.map((value) => ({ value, label: t.sources[value] }))}
          onValue={setSource}
        />
        <p class="muted">{t.sourceHelp[source]}</p>
      </div>
      {source === "stored" ? (
        <div class="ui-grid">
          <PromqlChart
            title={t.stored}
            unit="per second"
            fromZero
            query="sum by (instance) (rate(mon_intake_samples_total[$__rate_interval]))"
          />
          <PromqlChart
            title={`${t.latency} (p99)`}
            unit="seconds"
            fromZero
            query="histogram_quantile(0.99, rate(mon_intake_ack_duration_seconds_bucket[$__rate_interval]))"
          />
        </div>
      ) : (
        <div class="ui-grid">
          <HistoryChart
            title={t.stored}
            unit="per second"
            points={history}
            lines={[{ name: t.stored, value: (point) => point.samplesPerSecond }]}
          />
          <HistoryChart title={t.latency} unit="milliseconds" points={history} lines={LATENCIES} />
        </div>
      )}
    </>
  );
}
