import type { ComponentChildren, VNode } from "preact";
import type { Format } from "../i18n/format.ts";
import { pathOf } from "../shell/route.ts";
import { Badge, Status } from "../ui/badge.tsx";
import { Link } from "../ui/link.tsx";
import { Meter } from "../ui/meter.tsx";
import type { Column } from "../ui/table.tsx";
import {
  currentValue,
  type FleetHost,
  type FleetUsage,
  hasOnlyOldData,
  isTroubled,
  RESOURCES,
  type Resource,
  toneOf,
} from "./fleet.ts";
import { type HostGroup, labelTerm } from "./host-selection.ts";
import { type HostMessages, reasonText } from "./messages.ts";

/** A host, or the heading of a group with the means of its hosts. */
export type HostListRow = FleetHost | GroupRow;

export interface GroupRow extends HostGroup {
  readonly troubled: number;
  readonly means: ReadonlyMap<Resource, number | undefined>;
}

interface ColumnContext {
  readonly t: HostMessages;
  readonly format: Format;
  readonly usage: FleetUsage | undefined;
  readonly groupLabel: string;
  /** The column by which the list is sorted, which even a narrow window shows. */
  readonly sortColumn: string;
  readonly compared: readonly string[];
  readonly onCompare: (key: string) => void;
}

export function groupRow(group: HostGroup, usage: FleetUsage | undefined): GroupRow {
  const mean = (resource: Resource): number | undefined => {
    const values = group.hosts.flatMap((host) => currentValue(host, usage, resource) ?? []);
    return values.length === 0 ? undefined : values.reduce((a, b) => a + b) / values.length;
  };
  const means = new Map(RESOURCES.map((resource) => [resource, mean(resource)]));
  return { ...group, troubled: group.hosts.filter(isTroubled).length, means };
}

export function hostColumns(context: ColumnContext): Column<HostListRow>[] {
  const { t, format, usage, groupLabel, sortColumn, compared, onCompare } = context;
  const either =
    (
      ofHost: (host: FleetHost) => ComponentChildren,
      ofGroup: (group: GroupRow) => ComponentChildren = () => null,
    ) =>
    (row: HostListRow): ComponentChildren =>
      "key" in row ? ofHost(row) : ofGroup(row);
  const narrowResource = RESOURCES.find((resource) => resource === sortColumn) ?? "cpu";
  return [
    {
      id: "compare",
      title: t.compare,
      isTitleHidden: true,
      width: "40px",
      shownFrom: "tablet",
      cell: either(({ key }) => (
        <input
          type="checkbox"
          aria-label={t.compareHost(key)}
          checked={compared.includes(key)}
          onChange={() => onCompare(key)}
        />
      )),
    },
    {
      id: "host",
      title: t.host,
      isRowHeader: true,
      sorts: "ascending",
      cell: either(
        ({ key }) => (
          <Link to={pathOf("hosts", key)} title={key}>
            {key}
          </Link>
        ),
        ({ value, hosts }) => (
          <span class="hosts-group">
            <Link to="/hosts" params={{ q: labelTerm(groupLabel, value) }}>
              {value || t.without(groupLabel)}
            </Link>{" "}
            <span class="muted">{t.count(hosts.length)}</span>
          </span>
        ),
      ),
    },
    {
      id: "state",
      title: t.state,
      sorts: "ascending",
      width: "118px",
      cell: either(
        ({ state, maintenance }) =>
          maintenance === undefined ? (
            <Status tone={toneOf(state)} label={t.states[state]} />
          ) : (
            <Status tone="waiting" icon="maintenance" label={t.maintenance} />
          ),
        ({ troubled }) => troubled > 0 && <Badge tone="bad">{t.troubled(troubled)}</Badge>,
      ),
    },
    {
      id: "reason",
      title: t.details,
      shownFrom: "desktop",
      cell: either((host) => details(host, context)),
    },
    {
      id: "since",
      title: t.since,
      sorts: "descending",
      width: "120px",
      shownFrom: "wide",
      cell: either(({ sinceMs }) => <span class="muted">{format.dateTime(sinceMs)}</span>),
    },
    ...RESOURCES.map(
      (resource): Column<HostListRow> => ({
        id: resource,
        title: t.resources[resource],
        sorts: "descending",
        isNumeric: resource === "load",
        width: resource === "load" ? "68px" : "clamp(104px, 8.5vw, 150px)",
        ...(resource !== narrowResource && { shownFrom: "tablet" }),
        cell: either(
          (host) => hostFigure(host, resource, context),
          ({ means }) => <span title={t.groupMean}>{figure(resource, means.get(resource))}</span>,
        ),
      }),
    ),
    {
      id: "seen",
      title: t.lastSeen,
      sorts: "ascending",
      isNumeric: true,
      width: "144px",
      shownFrom: "wide",
      cell: either(({ key }) => {
        const atMs = usage?.byHost.get(key)?.lastSeenMs;
        return atMs ? (
          <time class="muted" dateTime={new Date(atMs).toISOString()}>
            {format.age(atMs)}
          </time>
        ) : (
          "–"
        );
      }),
    },
  ];
}

/** Says why a host is not healthy, and otherwise shows its labels. */
function details(host: FleetHost, { t, usage }: ColumnContext): VNode {
  const { state, maintenance, reason, labels } = host;
  if (maintenance !== undefined)
    return <span>{[t.states[state], maintenance.reason].filter(Boolean).join(" · ")}</span>;
  if (isTroubled(host)) return <span>{reasonText(t, reason)}</span>;
  if (hasOnlyOldData(host, usage)) return <span>{t.noRecentData}</span>;
  const text = Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");
  return (
    <span class="muted" title={text}>
      {text}
    </span>
  );
}

function hostFigure(host: FleetHost, resource: Resource, { t, usage }: ColumnContext): VNode {
  const own = usage?.byHost.get(host.key);
  const value = own?.[resource];
  const isOld = value !== undefined && currentValue(host, usage, resource) === undefined;
  const title = isOld ? t.oldValue : resource === "disk" ? own?.mountPoint : undefined;
  return (
    <div class={`hosts-${resource}${isOld ? " hosts-old" : ""}`} title={title}>
      {figure(resource, value)}
    </div>
  );
}

function figure(resource: Resource, value: number | undefined): VNode {
  return resource === "load" ? (
    <data value={value}>{value?.toFixed(2) ?? "–"}</data>
  ) : (
    <Meter ratio={value} />
  );
}
