import { FleetService, type RejectionGroup } from "@mon/proto";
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
import { messages } from "./messages.ts";
import { adviceFor, rejectionKey } from "./rejection.ts";

/** What all brokers have refused, rejected or marked in the past hour, and what to do about it. */
export function Rejections(): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const language = useLanguage();
  const query = useRpc(FleetService.method.listRejections, {});
  const columns: Column<RejectionGroup>[] = [
    {
      id: "sender",
      title: t.sender,
      isRowHeader: true,
      cell: ({ hostId, address, protocol, cause }) => (
        <>
          {hostId === "" || cause === "host_id_invalid" ? (
            <span class="settings-name">{hostId || address || "–"}</span>
          ) : (
            <Link to={pathOf("hosts", hostId)}>{hostId}</Link>
          )}
          <small class="settings-note">
            {[hostId && address, protocol !== "unknown" && protocol].filter(Boolean).join(" · ")}
          </small>
        </>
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
      cell: (group) => (
        <>
          {adviceFor(group, language).title} · {t.effects[group.effect]}
          <small class="settings-note settings-name">{group.message}</small>
          <small class="settings-note settings-name">{adviceFor(group, language).remedy}</small>
        </>
      ),
    },
    {
      id: "count",
      title: t.count,
      isNumeric: true,
      cell: ({ count }) => <data value={`${count}`}>{format.count(count)}</data>,
    },
    {
      id: "last",
      title: t.last,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ lastMs }) => <Age atMs={Number(lastMs)} />,
    },
  ];
  return (
    <Card title={t.rejections} isFlush class="settings-rejections">
      <Loaded query={query}>
        {({ groups, silentBrokerIds }) => (
          <>
            <PartialResult warnings={silentBrokerIds.map(t.brokerSilent)} />
            <Table
              label={t.rejections}
              columns={columns}
              rows={groups}
              rowKey={rejectionKey}
              empty={
                <Notice tone={silentBrokerIds.length === 0 ? "good" : "warning"}>{t.nothingRejected}</Notice>
              }
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}
