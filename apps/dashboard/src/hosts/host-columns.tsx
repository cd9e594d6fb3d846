import type { ComponentChildren, VNode } from "preact";
import type { Format } from "../i18n/format.ts";
import { pathOf } from "../shell/route.ts";
import { Badge } from "../ui/badge.tsx";
import { Link } from "../ui/link.tsx";
import { Meter } from "../ui/meter.tsx";
import type { Column } from "../ui/table.tsx";
import { ConditionStatus } from "./condition-status.tsx";
import {
  conditionOf,
  currentValue,
  type FleetHost,
  type FleetUsage,
  hasOnlyOldData,
  isCritical,
  isTroubled,
  needsAttention,
  RESOURCES,
  type Resource,
} from "./fleet.ts";
import {
  agentOf,
  DETAILS,
  type Detail,
  detailOf,
  detailText,
  type FleetDetails,
  urgencyOf,
} from "./host-details.ts";
import { COMPARED_MAX, type HostGroup, labelTerm, SYSTEM_COLUMNS } from "./host-selection.ts";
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
  readonly details: FleetDetails | undefined;
  /** Whether the system columns replace the resources. */
  readonly isSystem: boolean;
  readonly groupLabel: string;
  /** The column by which the list is sorted, which even a narrow window shows. */
  readonly sortColumn: string;
  readonly compared: readonly string[];
  readonly onCompare: (key: string) => void;
}

const DETAIL_LAYOUTS: Readonly<Record<Detail, Pick<Column<HostListRow>, "sorts" | "width" | "shownFrom">>> = {
  diskIo: { sorts: "descending", width: "108px", shownFrom: "wide" },
  full: { sorts: "ascending", width: "116px", shownFrom: "wide" },
  uptime: { sorts: "ascending", width: "140px", shownFrom: "tablet" },
  reboots: { sorts: "descending", width: "124px", shownFrom: "tablet" },
  agent: { sorts: "ascending", width: "164px", shownFrom: "desktop" },
};

export function groupRow(group: HostGroup, usage: FleetUsage | undefined): GroupRow {
  const mean = (resource: Resource): number | undefined => {
    const values = group.hosts.flatMap((host) => currentValue(host, usage, resource) ?? []);
    return values.length === 0 ? undefined : values.reduce((a, b) => a + b) / values.length;
  };
  const means = new Map(RESOURCES.map((resource) => [resource, mean(resource)]));
  return { ...group, troubled: group.hosts.filter(needsAttention).length, means };
}

export function hostColumns(context: ColumnContext): Column<HostListRow>[] {
  const { t, format, usage, isSystem, groupLabel, sortColumn, compared, onCompare } = context;
  const isFull = compared.length >= COMPARED_MAX;
  const either =
    (
      ofHost: (host: FleetHost) => ComponentChildren,
      ofGroup: (group: GroupRow) => ComponentChildren = () => null,
    ) =>
    (row: HostListRow): ComponentChildren =>
      "key" in row ? ofHost(row) : ofGroup(row);
  const fixed: Column<HostListRow>[] = [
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
          disabled={isFull && !compared.includes(key)}
          title={isFull ? t.comparedMax(COMPARED_MAX) : undefined}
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
        (host) => <ConditionStatus condition={conditionOf(host)} />,
        ({ troubled }) => troubled > 0 && <Badge tone="bad">{t.troubled(troubled)}</Badge>,
      ),
    },
    {
      id: "reason",
      title: t.details,
      shownFrom: "desktop",
      cell: either((host) => reasonOf(host, context)),
    },
  ];
  const figures: Column<HostListRow>[] = [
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
        shownFrom: "tablet",
        cell: either(
          (host) => hostFigure(host, resource, context),
          ({ means }) => <span title={t.groupMean}>{figure(resource, means.get(resource))}</span>,
        ),
      }),
    ),
    ...DETAILS.map(
      (detail): Column<HostListRow> => ({
        id: detail,
        title: t.figures[detail],
        isNumeric: true,
        ...DETAIL_LAYOUTS[detail],
        cell: either((host) => detailCell(host, detail, context)),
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
  const shown = figures.filter(({ id }) => SYSTEM_COLUMNS.includes(id) === isSystem);
  const narrow = shown.find(({ id }) => id === sortColumn)?.id ?? (isSystem ? "uptime" : "cpu");
  return [
    ...fixed,
    ...shown.map(({ shownFrom, ...column }) =>
      column.id === narrow ? column : { ...column, shownFrom: shownFrom! },
    ),
  ];
}

function detailCell(host: FleetHost, detail: Detail, { t, format, details }: ColumnContext): VNode {
  const none = <span class="muted">{details === undefined ? "…" : "–"}</span>;
  if (detail === "agent") {
    const agent = agentOf(host, details);
    return agent === "" ? none : <span title={agent}>{agent}</span>;
  }
  const value = detailOf(host, details, detail);
  if (value === undefined) return none;
  const text = detailText(detail, value, t, format);
  const tone = detail === "full" ? urgencyOf(value) : undefined;
  const isQuiet = detail === "full" ? !Number.isFinite(value) : value === 0;
  return (
    <data
      value={value}
      class={isQuiet ? "muted" : undefined}
      title={detail === "full" ? details?.get(host.key)?.mountPoint : undefined}
    >
      {tone === undefined ? text : <Badge tone={tone}>{text}</Badge>}
    </data>
  );
}

/** Says why a host is not healthy, and otherwise shows its labels. */
function reasonOf(host: FleetHost, { t, usage }: ColumnContext): VNode {
  const { state, maintenance, reason, labels } = host;
  if (maintenance !== undefined)
    return <span>{[t.states[state], maintenance.reason].filter(Boolean).join(" · ")}</span>;
  if (isCritical(host)) return <span>{host.criticalAlerts!.join(", ")}</span>;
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
