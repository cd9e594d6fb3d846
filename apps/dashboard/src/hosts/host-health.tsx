import { type CheckPoint, CheckStatus, type HostCheck, type HostTransition } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Age, Time } from "../time/time.tsx";
import { Status } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { stateOf, toneOf } from "./fleet.ts";
import { messages, reasonText } from "./messages.ts";

/** Brokers remember this many results of a host's checks. */
const STRIP_LENGTH = 60;
/** A worse result has a higher bar, so that colour is not the only difference. */
const RESULTS = [
  { status: CheckStatus.PASSING, name: "passing", tone: "good", height: 5 },
  { status: CheckStatus.WARNING, name: "warning", tone: "warning", height: 9 },
  { status: CheckStatus.CRITICAL, name: "critical", tone: "bad", height: 14 },
] as const;

/** The changes of a host's state in the past week, the latest first. */
export function StateHistory({ transitions }: { transitions: readonly HostTransition[] }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const columns: Column<HostTransition>[] = [
    {
      id: "time",
      title: t.time,
      isRowHeader: true,
      width: "140px",
      cell: ({ atMs }) => <Time atMs={Number(atMs)} hasSeconds />,
    },
    {
      id: "state",
      title: t.state,
      cell: ({ to }) => <Status tone={toneOf(stateOf(to))} label={t.states[stateOf(to)]} />,
    },
    {
      id: "reason",
      title: t.reason,
      cell: ({ reason, evidence }) => (
        <>
          {reasonText(t, reason)}
          <small class="hosts-note">{format.withLocalTimes(evidence)}</small>
        </>
      ),
    },
  ];
  return (
    <Card title={t.history} isFlush class="hosts-scrolling">
      <Table
        label={t.history}
        columns={columns}
        rows={transitions.toReversed()}
        rowKey={({ seq, atMs }) => `${seq} ${atMs}`}
      />
    </Card>
  );
}

export function HostChecks({
  checks,
  strip,
}: {
  checks: readonly HostCheck[];
  strip: readonly CheckPoint[];
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const columns: Column<HostCheck>[] = [
    { id: "check", title: t.check, isRowHeader: true, cell: ({ checkId }) => checkId },
    {
      id: "result",
      title: t.result,
      cell: ({ lastStatus, output }) => {
        const result = RESULTS.find(({ status }) => status === lastStatus);
        return (
          <>
            <Status tone={result?.tone ?? "neutral"} label={t.results[result?.name ?? "unknown"]} />
            <small class="hosts-note">{output}</small>
          </>
        );
      },
    },
    {
      id: "run",
      title: t.lastRun,
      isNumeric: true,
      cell: ({ lastAtMs }) => (lastAtMs > 0n ? <Age atMs={Number(lastAtMs)} /> : "–"),
    },
    {
      id: "took",
      title: t.duration,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ lastAtMs, lastDurationMs }) =>
        format.value(lastAtMs > 0n ? lastDurationMs : undefined, "milliseconds"),
    },
  ];
  return (
    <Card
      title={t.checks}
      isFlush
      class="hosts-scrolling"
      actions={strip.length > 0 && <CheckStrip points={strip} />}
    >
      <Table
        label={t.checks}
        columns={columns}
        rows={checks}
        rowKey={({ checkId }) => checkId}
        empty={<p class="hosts-none">{t.noChecks}</p>}
      />
    </Card>
  );
}

/** A bar for each of the last results, the newest on the right. */
function CheckStrip({ points }: { points: readonly CheckPoint[] }): VNode {
  const t = useMessages(messages);
  const text = t.strip(points.filter(({ status }) => status === CheckStatus.CRITICAL).length, points.length);
  const first = STRIP_LENGTH - points.length;
  return (
    <svg class="hosts-strip" viewBox={`0 0 ${3 * STRIP_LENGTH} 14`} role="img" aria-label={text}>
      <title>{text}</title>
      {RESULTS.map(({ status, tone, height }) => {
        const bars = points.map((point, i) =>
          point.status === status ? `M${3 * (first + i) + 1} 14v-${height}` : "",
        );
        return <path key={status} class={`is-${tone}`} d={bars.join("")} />;
      })}
    </svg>
  );
}
