import { FleetService, type LatestValue, QueryService, type RejectionGroup } from "@mon/proto";
import type { VNode } from "preact";
import { useRpc } from "../api/use-rpc.ts";
import { useLanguage, useMessages } from "../i18n/language.ts";
import { unitOfMetric } from "../i18n/unit.ts";
import { useFormat } from "../i18n/use-format.ts";
import { adviceFor, rejectionKey } from "../intake/rejection.ts";
import { Age } from "../time/time.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Loaded, PartialResult } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { VirtualTable } from "../ui/virtual-table.tsx";
import { byName } from "./fleet.ts";
import { messages } from "./messages.ts";

/** What the brokers have rejected or marked of a host in the past hour, and how to fix it. */
export function HostRejections({ hostId }: { hostId: string }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const language = useLanguage();
  const query = useRpc(FleetService.method.listRejections, { hostId });
  const columns: Column<RejectionGroup>[] = [
    { id: "metric", title: t.metric, isRowHeader: true, cell: ({ name }) => name || t.otherMetrics },
    {
      id: "reason",
      title: t.reason,
      cell: (group) => (
        <>
          {adviceFor(group, language).title}
          <small class="hosts-note">{group.message}</small>
          <small class="hosts-note">{adviceFor(group, language).remedy}</small>
        </>
      ),
    },
    {
      id: "count",
      title: t.rejected,
      isNumeric: true,
      cell: ({ count }) => <data value={`${count}`}>{format.count(count)}</data>,
    },
    {
      id: "last",
      title: t.lastRejected,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ lastMs }) => <Age atMs={Number(lastMs)} />,
    },
  ];
  return (
    <Card title={t.rejections} isFlush class="hosts-scrolling">
      <Loaded query={query}>
        {({ groups, silentBrokerIds }) => (
          <>
            <PartialResult warnings={silentBrokerIds.map(t.brokerSilent)} />
            <Table
              label={t.rejections}
              columns={columns}
              rows={groups}
              rowKey={rejectionKey}
              empty={<p class="hosts-none">{t.noRejections}</p>}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

type MetricRow = readonly [name: string, values: readonly LatestValue[]];

/** All metrics of a host, each with a link to Explore. */
export function HostMetrics({ hostId }: { hostId: string }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  // A host may have 50,000 series, so this is refreshed rarely.
  const query = useRpc(QueryService.method.queryLatest, { hosts: [hostId] }, { intervalMs: 60_000 });
  const columns: Column<MetricRow>[] = [
    {
      id: "metric",
      title: t.metric,
      isRowHeader: true,
      cell: ([metric]) => (
        <Link to="/explore" params={{ metric, hosts: hostId }} title={metric}>
          {metric}
        </Link>
      ),
    },
    {
      id: "series",
      title: t.series,
      isNumeric: true,
      width: "72px",
      shownFrom: "tablet",
      cell: ([, values]) => format.count(values.length),
    },
    {
      id: "value",
      title: t.lastValue,
      isNumeric: true,
      width: "clamp(150px, 20vw, 220px)",
      cell: ([name, values]) => {
        const numbers = values
          .map(({ sample }) => sample!.value)
          .filter(Number.isFinite)
          .sort((a, b) => a - b);
        const ends = [numbers[0], numbers.at(-1)].map((value) => format.value(value, unitOfMetric(name)));
        return [...new Set(ends)].join(" – ");
      },
    },
  ];
  return (
    <Card title={t.metrics} isFlush>
      <Loaded query={query}>
        {({ hosts: [host], missing }) => {
          const rows = [...Map.groupBy(host?.values ?? [], ({ sample }) => sample!.name)].sort(([a], [b]) =>
            byName(a, b),
          );
          return (
            <>
              <PartialResult warnings={missing} />
              <VirtualTable
                label={t.metrics}
                columns={columns}
                count={rows.length}
                rowAt={(index) => rows[index]}
                rowKey={([name]) => name}
                maxHeight="400px"
                empty={<p class="hosts-none">{t.noMetrics}</p>}
              />
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}
