import type { StatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { HistoryChart } from "../charts/history-chart.tsx";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { Loading } from "../ui/states.tsx";
import type { IntakePoint } from "./intake-history.ts";
import { messages } from "./messages.ts";
import { RejectedHosts, Rejections } from "./rejections.tsx";

/** What the broker takes in and how quickly, what it rejects, and the state of its process. */
export function Intake(): VNode {
  const t = useMessages(messages);
  const { status, history } = useBrokerStatus();
  if (status === null) return <Loading />;
  const latencies = [
    { name: "p50", value: (point: IntakePoint) => point.ackP50Ms },
    { name: "p99", value: (point: IntakePoint) => point.ackP99Ms },
  ];
  return (
    <>
      <Rejections counts={status.intake?.rejections ?? []} history={history} />
      <RejectedHosts />
      <div class="ui-grid">
        <HistoryChart
          title={t.stored}
          unit="per second"
          points={history}
          lines={[{ name: t.stored, value: (point) => point.samplesPerSecond }]}
        />
        <HistoryChart title={t.latency} unit="milliseconds" points={history} lines={latencies} />
      </div>
      <p class="muted">{t.chartsHelp}</p>
      <div class="ui-grid">
        <Totals status={status} />
        <Process status={status} />
      </div>
    </>
  );
}

function Totals({ status: { intake, store } }: { status: StatusResponse }): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  if (intake === undefined) return null;
  const bytes = (count: bigint): string => format.value(Number(count), "bytes");
  return (
    <Card title={t.totals}>
      <Properties
        items={[
          [
            t.reports,
            `${format.count(intake.reports)} · ${format.value(intake.reportsPerSecond, "per second")}`,
          ],
          [t.samples, format.count(intake.samples)],
          [t.inFlight, t.partOf(bytes(intake.bytesInFlight), bytes(intake.bytesInFlightMax))],
          [t.streams, format.count(intake.streams)],
          [t.repeated, format.count(intake.reportsRepeated)],
          [t.refused, format.count(intake.reportsRefused)],
          [
            t.longest,
            format.value(intake.ackLatency?.count ? intake.ackLatency.maxMs : null, "milliseconds"),
          ],
          [t.converted, format.count(intake.timestampsConverted)],
          [t.overLimit, format.count(store?.seriesOverLimit ?? 0)],
          [t.conflicts, format.count(store?.conflicts ?? 0)],
        ]}
      />
    </Card>
  );
}

function Process({ status: { process, uptimeMs } }: { status: StatusResponse }): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  if (process === undefined) return null;
  return (
    <Card title={t.process}>
      <Properties
        items={[
          [t.pid, process.pid],
          [t.memory, format.value(Number(process.residentBytes), "bytes")],
          [t.heap, format.value(Number(process.heapBytes), "bytes")],
          [t.cpu, format.duration(process.cpuSeconds * 1_000)],
          [t.loopDelay, format.value(process.eventLoopDelayP99Ms, "milliseconds")],
          [t.uptime, format.duration(Number(uptimeMs))],
        ]}
      />
    </Card>
  );
}
