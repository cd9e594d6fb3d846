import type { StatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { Loading } from "../ui/states.tsx";
import { IntakeCharts } from "./intake-charts.tsx";
import { messages } from "./messages.ts";
import { Rejections } from "./rejections.tsx";

/** The broker's ingestion rate and latency, its rejections, and the state of its process. */
export function Intake(): VNode {
  const { status, history } = useBrokerStatus();
  if (status === null) return <Loading />;
  return (
    <>
      <Rejections />
      <IntakeCharts history={history} />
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
          [t.rejected, format.count(intake.rejections.reduce((sum, { count }) => sum + count, 0n))],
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
