import {
  type FleetHosts,
  type FleetOutage,
  type FleetResources,
  type HostMaintenance,
  HostState,
} from "@mon/proto";
import type { Tone } from "../ui/badge.tsx";

/** The states of hosts from worst to best, as they are written in URLs. */
export const STATES = [
  "down",
  "suspect",
  "degraded",
  "healthy",
  "registered",
  "identified",
  "discovered",
  "forgotten",
] as const;
export type State = (typeof STATES)[number];

export const RESOURCES = ["cpu", "memory", "disk", "load"] as const;
export type Resource = (typeof RESOURCES)[number];

export interface FleetHost {
  /** Its id, or its address in brackets. */
  readonly key: string;
  readonly state: State;
  readonly sinceMs: number;
  readonly reason: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly addresses: string;
  /** Bit n is set for the `HostSource` with the number n. */
  readonly sourceMask: number;
  readonly maintenance: HostMaintenance | undefined;
  /** Empty without mon-agent. */
  readonly agentVersion: string;
  /** The names of its critical alerts that fire and are not silenced; absent for none. */
  readonly criticalAlerts?: readonly string[] | undefined;
}

export interface Fleet {
  /** Sorted by name. */
  readonly hosts: readonly FleetHost[];
  /** More than the number of `hosts` if the broker has cut the list. */
  readonly total: number;
  readonly outages: readonly FleetOutage[];
  /** The number of distinct values of each label. */
  readonly labelCounts: ReadonlyMap<string, number>;
}

export interface HostUsage extends Readonly<Record<Resource, number | undefined>> {
  readonly mountPoint: string;
  readonly lastSeenMs: number;
  /** Whether these are the last values of a host that has stopped reporting. */
  readonly isStale: boolean;
}

export interface FleetUsage {
  readonly byHost: ReadonlyMap<string, HostUsage>;
  /** Whether the values are means over the page's time range, and not the last ones. */
  readonly isMean: boolean;
  readonly missing: readonly string[];
}

const STATE_NAMES = new Map<HostState, State>(
  STATES.map((name) => [HostState[name.toUpperCase() as Uppercase<State>], name]),
);
/** PromQL ignores a sample of this age. */
const STALE_MS = 300_000;
const TONES: Partial<Record<Condition, Tone>> = {
  critical: "bad",
  down: "bad",
  suspect: "warning",
  degraded: "warning",
  healthy: "good",
  maintenance: "waiting",
};

export const byName: (a: string, b: string) => number = new Intl.Collator("en", { numeric: true }).compare;

/** A state of a newer broker counts as `registered`, which says that the health is unknown. */
export function stateOf(state: HostState): State {
  return STATE_NAMES.get(state) ?? "registered";
}

export function toneOf(state: Condition): Tone {
  return TONES[state] ?? "neutral";
}

/** Whether a host is degraded, suspect or down, and not in maintenance. */
export function isTroubled({ state, maintenance }: FleetHost): boolean {
  return maintenance === undefined && (state === "down" || state === "suspect" || state === "degraded");
}

type HostCondition = Pick<FleetHost, "state" | "maintenance" | "criticalAlerts">;

/** Whether a host is shown as critical instead of by its state. */
export function isCritical({ state, maintenance, criticalAlerts }: HostCondition): boolean {
  return criticalAlerts !== undefined && maintenance === undefined && state !== "down";
}

export function needsAttention(host: FleetHost): boolean {
  return isTroubled(host) || isCritical(host);
}

/** The states that the console shows, from worst to best. */
export const CONDITIONS: readonly Condition[] = ["down", "critical", ...STATES.slice(1), "maintenance"];
export type Condition = State | "critical" | "maintenance";

/** Each host has one condition, by which all views show, count and filter it. */
export function conditionOf(host: HostCondition): Condition {
  if (host.maintenance !== undefined) return "maintenance";
  return isCritical(host) ? "critical" : host.state;
}

/** Whether a host has only old samples, so that the broker does not know its health. */
export function hasOnlyOldData(
  { key, state, maintenance }: FleetHost,
  usage: FleetUsage | undefined,
): boolean {
  return state === "registered" && maintenance === undefined && usage?.byHost.get(key)?.isStale === true;
}

/** The value of a resource, unless it is left over from a host that has stopped reporting. */
export function currentValue(
  host: FleetHost,
  usage: FleetUsage | undefined,
  resource: Resource,
): number | undefined {
  const own = usage?.byHost.get(host.key);
  const isOld = own?.isStale === true || (host.state === "down" && usage?.isMean === false);
  return isOld ? undefined : own?.[resource];
}

export function fleetFrom(columns: FleetHosts): Fleet {
  const maintenance = new Map(Object.entries(columns.maintenance));
  // A label may have the name of a property that every object inherits.
  const labelSets = columns.labelSets.map(({ values }): FleetHost["labels"] =>
    Object.assign(Object.create(null), values),
  );
  const hosts = columns.keys.map(
    (key, row): FleetHost => ({
      key,
      state: stateOf(columns.states[row]!),
      sinceMs: Number(columns.sinceMs[row]),
      reason: columns.reasons[columns.reasonIndexes[row]!] ?? "",
      labels: labelSets[columns.labelSetIndexes[row]!]!,
      addresses: columns.addresses[row]!,
      sourceMask: columns.sourceMasks[row]!,
      maintenance: maintenance.get(key),
      agentVersion: columns.agentVersions[row] ?? "",
    }),
  );
  const values = new Map<string, Set<string>>();
  for (const labels of labelSets)
    for (const [name, value] of Object.entries(labels))
      values.set(name, (values.get(name) ?? new Set()).add(value));
  return {
    hosts: hosts.sort((a, b) => byName(a.key, b.key)),
    total: columns.total,
    outages: columns.outages,
    labelCounts: new Map(
      [...values].map(([name, { size }]) => [name, size] as const).sort(([a], [b]) => byName(a, b)),
    ),
  };
}

export function usageFrom(columns: FleetResources, isMean: boolean): FleetUsage {
  const known = (value: number | undefined): number | undefined => (Number.isNaN(value) ? undefined : value);
  const byHost = new Map<string, HostUsage>();
  for (const [row, hostId] of columns.hostIds.entries()) {
    const lastSeenMs = Number(columns.lastSeenMs[row]);
    byHost.set(hostId, {
      cpu: known(columns.cpu[row]),
      memory: known(columns.memory[row]),
      disk: known(columns.disk[row]),
      load: known(columns.load[row]),
      mountPoint: columns.mountPoints[row]!,
      lastSeenMs,
      isStale: !isMean && lastSeenMs > 0 && Number(columns.atMs) - lastSeenMs > STALE_MS,
    });
  }
  return { byHost, isMean, missing: columns.missing };
}
