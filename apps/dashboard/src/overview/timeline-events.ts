import { ClusterEventKind, type GetTimelineResponse, type ListAlertHistoryResponse } from "@mon/proto";
import { alertPage } from "../alerts/alert-row.ts";
import { byName, stateOf } from "../hosts/fleet.ts";
import { COMPARED_MAX } from "../hosts/host-selection.ts";
import { pathOf } from "../shell/route.ts";
import { rangeFromInterval } from "../time/time-range.ts";
import type { Destination } from "../ui/link.tsx";
import { PROBLEM_TONES, type ProblemTone, shortList, toneOfAlert, type Wording } from "./problems.ts";

interface Period {
  readonly startMs: number;
  /** Undefined while it lasts. */
  readonly endMs: number | undefined;
}

/** Something that happened, to one host or to several at about the same time. */
export interface TimelineEvent extends Period {
  /** The name of its row in the drawing. */
  readonly lane: string;
  readonly tone: ProblemTone;
  readonly title: string;
  readonly detail: string;
  readonly link: Destination;
}

/** Periods of one kind that begin within this time of the first are one event. */
const TOGETHER_MS = 180_000;
/** A link shows this much time before and after its event. */
const MARGIN_MS = 600_000;
const ALERT_LANES_MAX = 5;

/** Alerts, unhealthy hosts and changes of the configuration and of the cluster, the latest first. */
export function timelineEvents(
  { alerts }: ListAlertHistoryResponse,
  { episodes, configEvents, clusterEvents }: GetTimelineResponse,
  { t, hostText }: Wording,
): TimelineEvent[] {
  const names = (all: readonly string[]): string =>
    shortList([...new Set(all)].filter(Boolean).sort(byName), t);
  const firings = alerts
    .filter(({ labels }) => labels.severity !== "none")
    .flatMap(({ labels, periods, fingerprint, hostId }) =>
      periods.map(({ activeAtMs, firedAtMs, endMs, open }) => ({
        name: labels.alertname ?? "",
        tone: toneOfAlert(labels),
        startMs: Number(firedAtMs),
        endMs: open ? undefined : Number(endMs),
        fingerprint,
        activeAtMs,
        hostId,
      })),
    );
  const worstFirst = firings.toSorted(
    (a, b) => PROBLEM_TONES.indexOf(a.tone) - PROBLEM_TONES.indexOf(b.tone),
  );
  const lanes = [...new Set(worstFirst.map(({ name }) => name))].slice(0, ALERT_LANES_MAX);
  const ofAlerts = clustered(firings, ({ name, tone }) => `${tone} ${name}`).map(
    ({ members, ...period }): TimelineEvent => {
      const { name, tone } = members[0]!;
      const count = new Set(members.map((member) => member.fingerprint)).size;
      return {
        ...period,
        lane: lanes.includes(name) ? name : t.otherAlerts,
        tone,
        title: t.alertCount(name, count),
        detail: names(members.map(({ hostId }) => hostId)),
        link: count === 1 ? alertPage(members[0]!) : { to: "/alerts", params: { q: name } },
      };
    },
  );

  const outages = episodes.map(({ key, state, startMs, endMs }) => ({
    key,
    state: stateOf(state),
    startMs: Number(startMs),
    endMs: Number(endMs) || undefined,
  }));
  const ofHosts = clustered(outages, ({ state }) => state).map(({ members, ...period }): TimelineEvent => {
    const { state } = members[0]!;
    const keys = [...new Set(members.map(({ key }) => key))];
    return {
      ...period,
      lane: t.hostStates,
      tone: state === "down" ? "bad" : "warning",
      title: t.hostsWere(keys.length, hostText.states[state]),
      detail: names(keys),
      link: hostsLink(keys, period),
    };
  });

  const ofConfig = configEvents.map(
    ({ version, atMs, keys, author }): TimelineEvent => ({
      startMs: Number(atMs),
      endMs: Number(atMs),
      lane: t.configuration,
      tone: "waiting",
      title: t.configChanged(version),
      detail: author === "" ? names(keys) : t.changedBy(names(keys), author),
      link: { to: "/settings/configuration" },
    }),
  );
  const titles: Partial<Record<ClusterEventKind, (subject: string, previous: string) => string>> = {
    [ClusterEventKind.BROKER_STARTED]: t.cluster.started,
    [ClusterEventKind.MEMBER_JOINED]: t.cluster.joined,
    [ClusterEventKind.MEMBER_LEFT]: t.cluster.left,
    [ClusterEventKind.MEMBER_UNREACHABLE]: t.cluster.unreachable,
    [ClusterEventKind.MEMBER_RETURNED]: t.cluster.returned,
    [ClusterEventKind.LEADER_ELECTED]: t.cluster.elected,
    [ClusterEventKind.REDIS_FAILOVER]: t.cluster.failover,
    [ClusterEventKind.SCALED]: t.cluster.scaled,
  };
  const ofCluster = clusterEvents.map(
    ({ kind, atMs, subject, previous, isApproximate }): TimelineEvent => ({
      startMs: Number(atMs),
      endMs: Number(atMs),
      lane: t.cluster.lane,
      tone:
        kind === ClusterEventKind.MEMBER_UNREACHABLE || kind === ClusterEventKind.REDIS_FAILOVER
          ? "warning"
          : "waiting",
      title: titles[kind]?.(subject, previous) ?? subject,
      detail: isApproximate ? t.cluster.approximate : "",
      link: { to: "/cluster" },
    }),
  );
  return [...ofAlerts, ...ofHosts, ...ofConfig, ...ofCluster].sort((a, b) => b.startMs - a.startMs);
}

function hostsLink(keys: readonly string[], { startMs, endMs }: Period): Destination {
  if (keys.length === 1) return { to: pathOf("hosts", keys[0]!) };
  if (endMs === undefined) return { to: "/hosts", params: { ids: keys.join(",") } };
  const range = rangeFromInterval({ startMs: startMs - MARGIN_MS, endMs: endMs + MARGIN_MS });
  return {
    to: "/hosts",
    params: { ids: keys.join(","), compare: keys.slice(0, COMPARED_MAX).join(","), ...range },
  };
}

/** Joins the periods of a kind that began together. The result lasts until the last of them ends. */
function clustered<Item extends Period>(
  items: readonly Item[],
  kindOf: (item: Item) => string,
): (Period & { readonly members: readonly Item[] })[] {
  const clusters: Item[][] = [];
  const latest = new Map<string, Item[]>();
  for (const item of items.toSorted((a, b) => a.startMs - b.startMs)) {
    const cluster = latest.get(kindOf(item));
    if (cluster !== undefined && item.startMs - cluster[0]!.startMs <= TOGETHER_MS) cluster.push(item);
    else {
      clusters.push([item]);
      latest.set(kindOf(item), clusters.at(-1)!);
    }
  }
  return clusters.map((members) => {
    const endMs = members.reduce((last, item) => Math.max(last, item.endMs ?? Number.POSITIVE_INFINITY), 0);
    return { members, startMs: members[0]!.startMs, endMs: Number.isFinite(endMs) ? endMs : undefined };
  });
}
