import {
  type BrokerFigures,
  type ClusterLayout,
  type Headroom,
  headroomOf,
  type LoadFigure,
  loadQueries,
  type MachineLoss,
} from "@mon/hostmgr/internal";
import type { VNode } from "preact";
import type { Query } from "../api/use-query.ts";
import { PromqlChart } from "../charts/promql-chart.tsx";
import { useMessages } from "../i18n/language.ts";
import type { Unit } from "../i18n/unit.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePermissions } from "../shell/permissions.ts";
import { Status } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { Meter } from "../ui/meter.tsx";
import { Loaded } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./load-messages.ts";
import { useFigures, useMachineLosses } from "./use-load.ts";

const UNITS: Readonly<Record<LoadFigure, Unit>> = {
  samples: "per second",
  writeP99: "seconds",
  queryP99: "seconds",
  cpu: "ratio",
  memory: "ratio",
  series: "none",
  disk: "ratio",
  network: "bytes/s",
};
// The cast is safe, because the record has exactly these keys.
const FIGURES = Object.keys(UNITS) as LoadFigure[];
/** A latency stands out if it is this many times that of every other broker, and long enough to matter. */
const SLOW = { factor: 3, secondsMin: 0.25 } as const;

/** The load of each broker, the headroom, what the loss of each machine would cost, and the history of the load. */
export function Load({ layout }: { layout: ClusterLayout }): VNode {
  const t = useMessages(messages);
  const query = useFigures(layout.brokers.map(({ nodeId }) => nodeId));
  const rows = layout.brokers.map(
    ({ nodeId, isUp }): BrokerFigures =>
      (isUp && query.data?.find((row) => row.nodeId === nodeId)) || { nodeId },
  );
  // The charts would delay the table on a busy broker.
  const hasResponse = query.data !== undefined || query.error !== undefined;
  return (
    <>
      <Card title={t.load} description={t.loadHelp} isFlush>
        <Loaded query={query}>{() => <LoadTable rows={rows} />}</Loaded>
      </Card>
      <div class="cluster-columns">
        <HeadroomCard headroom={headroomOf(rows, layout)} query={query} />
        {layout.brokers.length > 1 && <Losses layout={layout} />}
      </div>
      <div class="ui-grid">
        {hasResponse &&
          FIGURES.map((figure) => (
            <PromqlChart
              key={figure}
              title={t.figures[figure]}
              query={loadQueries[figure]}
              unit={UNITS[figure]}
              nameOf={({ instance = "" }) => instance}
              heightPx={110}
              pointsMax={120}
              fromZero
            />
          ))}
      </div>
    </>
  );
}

function LoadTable({ rows }: { rows: readonly BrokerFigures[] }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const cellOf = (figure: LoadFigure, row: BrokerFigures): VNode | string => {
    const value = row[figure];
    if (value === undefined) return "–";
    if (UNITS[figure] === "ratio") return <Meter ratio={value} />;
    const text = figure === "series" ? format.count(value) : format.value(value, UNITS[figure]);
    const others = rows.flatMap((other) => (other === row ? [] : (other[figure] ?? [])));
    const isSlow =
      UNITS[figure] === "seconds" &&
      others.length > 0 &&
      value > Math.max(SLOW.secondsMin, SLOW.factor * Math.max(...others));
    return isSlow ? <Status tone="warning" label={text} /> : <data value={value}>{text}</data>;
  };
  const columns: Column<BrokerFigures>[] = [
    { id: "broker", title: t.broker, isRowHeader: true, cell: ({ nodeId }) => nodeId },
    ...FIGURES.map((figure) => ({
      id: figure,
      title: t.figures[figure],
      isNumeric: UNITS[figure] !== "ratio",
      cell: (row: BrokerFigures) => cellOf(figure, row),
    })),
  ];
  return <Table label={t.load} columns={columns} rows={rows} rowKey={({ nodeId }) => nodeId} />;
}

function HeadroomCard({ headroom, query }: { headroom: Headroom | undefined; query: Query<unknown> }): VNode {
  const t = useMessages(messages);
  if (headroom === undefined)
    return (
      <Card title={t.headroom}>
        <Loaded query={query}>{() => <p class="muted">{t.noHeadroom}</p>}</Loaded>
      </Card>
    );
  const when = (days: number | undefined): string => {
    if (days === undefined) return t.notYet;
    if (days === 0) return t.now;
    return Number.isFinite(days) ? t.inDays(Math.ceil(days)) : t.notGrowing;
  };
  const columns: Column<Headroom["resources"][number]>[] = [
    { id: "resource", title: t.resource, isRowHeader: true, cell: ({ resource }) => t.figures[resource] },
    { id: "share", title: t.used, cell: ({ share }) => <Meter ratio={share} /> },
    { id: "days", title: t.runsOut, cell: ({ days }) => when(days) },
  ];
  return (
    <Card title={t.headroom} description={t.headroomHelp(headroom.withoutId)} isFlush>
      <Table
        label={t.headroom}
        columns={columns}
        rows={headroom.resources}
        rowKey={({ resource }) => resource}
      />
    </Card>
  );
}

function Losses({ layout }: { layout: ClusterLayout }): VNode {
  const t = useMessages(messages);
  const losses = useMachineLosses(layout);
  const keyUnknown = usePermissions().mayAdminister ? t.unknown : t.forAdmins;
  const columns: Column<MachineLoss>[] = [
    {
      id: "machine",
      title: t.machine,
      isRowHeader: true,
      cell: ({ machine, nodeIds, redisServers }) => (
        <>
          {machine}
          {nodeIds.join() !== machine && <small class="cluster-note">{nodeIds.join(", ")}</small>}
          {redisServers.length > 0 && <small class="cluster-note">Redis {redisServers.join(", ")}</small>}
        </>
      ),
    },
    {
      id: "copies",
      title: t.copiesLeft,
      cell: ({ copiesLeft }) =>
        copiesLeft === 0 ? <Status tone="bad" label={t.noCopy} /> : (copiesLeft ?? t.shared),
    },
    {
      id: "majority",
      title: t.majority,
      cell: ({ keepsMajority }) => (keepsMajority ? t.kept : <Status tone="bad" label={t.lost} />),
    },
    {
      id: "targets",
      title: t.targets,
      cell: ({ targets }) => {
        if (targets === undefined) return t.unknown;
        if (targets.unscraped > 0) return <Status tone="warning" label={t.unscraped(targets.unscraped)} />;
        return targets.moved > 0 ? t.moved(targets.moved) : "–";
      },
    },
    {
      id: "key",
      title: t.key,
      cell: ({ hasOnlyKey }) =>
        hasOnlyKey ? <Status tone="warning" label={t.onlyKey} /> : hasOnlyKey === false ? "–" : keyUnknown,
    },
  ];
  return (
    <Card title={t.losses} description={t.lossesHelp} isFlush>
      <Table label={t.losses} columns={columns} rows={losses} rowKey={({ machine }) => machine} />
    </Card>
  );
}
