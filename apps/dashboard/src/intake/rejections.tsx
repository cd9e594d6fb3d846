import { FleetService, Reason, type ReasonCount, type RejectionGroup } from "@mon/proto";
import type { VNode } from "preact";
import { useRpc } from "../api/use-rpc.ts";
import { useLanguage, useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { pathOf } from "../shell/route.ts";
import { Age } from "../time/time.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { type IntakePoint, recentRejections } from "./intake-history.ts";
import { messages } from "./messages.ts";
import { adviceFor } from "./rejection.ts";

const GROUPS_MAX = 20;

interface RejectionsProps {
  /** Since the broker started. */
  readonly counts: readonly ReasonCount[];
  readonly history: readonly IntakePoint[];
}

/** What the broker rejected, why, and what to do about it. */
export function Rejections({ counts, history }: RejectionsProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const language = useLanguage();
  const recent = recentRejections(history, 60_000);
  const columns: Column<ReasonCount>[] = [
    {
      id: "reason",
      title: t.reason,
      isRowHeader: true,
      cell: ({ reason }) => (
        <>
          {adviceFor(reason, language).title}
          <small class="settings-note">{adviceFor(reason, language).remedy}</small>
        </>
      ),
    },
    {
      id: "recent",
      title: t.pastMinute,
      isNumeric: true,
      cell: ({ reason }) => format.count(recent.get(reason) ?? 0),
    },
    {
      id: "all",
      title: t.sinceStart,
      isNumeric: true,
      cell: ({ count }) => <data value={`${count}`}>{format.count(count)}</data>,
    },
  ];
  return (
    <Card title={t.rejections} isFlush>
      <Table
        label={t.rejections}
        columns={columns}
        rows={counts.filter(({ count }) => count > 0n).sort((a, b) => Number(b.count - a.count))}
        rowKey={({ reason }) => `${reason}`}
        empty={<Notice tone="good">{t.nothingRejected}</Notice>}
      />
    </Card>
  );
}

/** The latest rejections of all brokers by host, reason and metric. It shows nothing while there are none. */
export function RejectedHosts(): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  const language = useLanguage();
  const query = useRpc(FleetService.method.listRejections, {});
  if (query.isLoading || query.data?.groups.length === 0) return null;
  const columns: Column<RejectionGroup>[] = [
    {
      id: "host",
      title: t.host,
      isRowHeader: true,
      cell: ({ hostId, reason }) =>
        hostId === "" || reason === Reason.HOST_ID_INVALID ? (
          <span class="settings-name">{hostId || "–"}</span>
        ) : (
          <Link to={pathOf("hosts", hostId)}>{hostId}</Link>
        ),
    },
    {
      id: "metric",
      title: t.metric,
      shownFrom: "tablet",
      cell: ({ name }) => <span class="settings-name">{name || "–"}</span>,
    },
    {
      id: "reason",
      title: t.reason,
      cell: ({ reason, message }) => (
        <>
          {adviceFor(reason, language).title}
          <small class="settings-note settings-name">{message}</small>
        </>
      ),
    },
    { id: "count", title: t.count, isNumeric: true, cell: ({ count }) => format.count(count) },
    {
      id: "last",
      title: t.last,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ lastMs }) => <Age atMs={Number(lastMs)} />,
    },
  ];
  return (
    <Card title={t.byHost} isFlush>
      <Loaded query={query}>
        {({ groups, silentBrokerIds }) => (
          <>
            <PartialResult warnings={silentBrokerIds.map(t.brokerSilent)} />
            <Table
              label={t.byHost}
              columns={columns}
              rows={groups.slice(0, GROUPS_MAX)}
              rowKey={({ hostId, reason, name }) => `${reason} ${hostId} ${name}`}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}
