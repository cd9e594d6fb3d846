import type { CheckState, CheckStatus } from "../checks/check-state.ts";
import type { Reporting } from "../silence/silence-detector.ts";

/** What names a host: a scan, a multicast beacon, the host file, a registration, or its own reports. */
export type HostSource = "scan" | "multicast" | "file" | "api" | "report";

/** The state of a host. Maintenance is independent of it. */
export type HostState =
  /** Something answers at an address. */
  | "discovered"
  /** An agent answers there, and can report to this cluster. */
  | "identified"
  /** It is watched, but has no result of a check yet. */
  | "registered"
  | "healthy"
  /** A check has a warning. */
  | "degraded"
  /** Its heartbeat is late, or it is failing while the broker does not trust its own checks. */
  | "suspect"
  | "down"
  /** It was down for so long that it is deleted. */
  | "forgotten";

/** What the reports of a host show it to be. */
export type HostKind =
  /** It has only old or derived samples. */
  | "history"
  /** It sends fresh samples, and becomes a machine when it has done so for long enough. */
  | "sender"
  /** A pod, or a process with a `service.instance.id`. It never becomes a machine by age. */
  | "instance"
  /** It is down when its reports stop. */
  | "machine";

/** What brokers have learned from the reports of a host. */
export interface HostProfile {
  readonly kind: HostKind;
  /** When a sender began to report; undefined for other kinds. */
  readonly firstReportMs: number | undefined;
  /** The names of the host's labels that come from its series. */
  readonly labelNames: readonly string[];
  /** Until this time several machines are assumed to report under the host's id. */
  readonly mixedUntilMs: number | undefined;
}

/** What a source knows of a host. */
export interface HostSighting {
  readonly source: HostSource;
  /** host:port of its agent; absent for a host that only reports. */
  readonly address?: string | undefined;
  /** Absent until the agent was asked. */
  readonly hostId?: string | undefined;
  readonly labels?: ReadonlyMap<string, string> | undefined;
  readonly agentVersion?: string | undefined;
  /** What the reports show; absent for other sources. */
  readonly kind?: HostKind | undefined;
  /** How long the sighting is valid. Default: until the source removes it. */
  readonly leaseMs?: number | undefined;
  readonly atMs: number;
}

/** When a source last named a host, and its lease. */
export interface HostSourceState {
  readonly seenMs: number;
  /** Begins at {@link seenMs}; undefined when it lasts until the source removes the host. */
  readonly leaseMs: number | undefined;
}

/** A time in which a host causes no alerts. */
export interface Maintenance {
  /** When it ends; undefined when someone has to end it. */
  readonly untilMs: number | undefined;
  readonly by: string;
  readonly reason: string;
}

/** A change of a host's state. */
export interface HostTransition {
  /** Counts a host's transitions. */
  readonly seq: number;
  readonly from: HostState | undefined;
  readonly to: HostState;
  /** A fixed text for each cause. */
  readonly reason: string;
  /** Details, such as a check's output; at most `evidenceMax` characters. */
  readonly evidence: string;
  readonly atMs: number;
}

/** A host. Immutable: changes replace it. */
export interface Host {
  /** Its id; until that is known, its address in brackets. */
  readonly key: string;
  readonly hostId: string | undefined;
  /** host:port, the one seen last at the end. */
  readonly addresses: readonly string[];
  readonly labels: ReadonlyMap<string, string>;
  readonly sources: ReadonlyMap<HostSource, HostSourceState>;
  readonly agentVersion: string | undefined;
  readonly state: HostState;
  readonly sinceMs: number;
  readonly maintenance: Maintenance | undefined;
  readonly lastReportMs: number | undefined;
  /** Undefined for a host without heartbeats, whose silence does not count. */
  readonly lastHeartbeatMs: number | undefined;
  /** The interval of its heartbeats from before a change of the setting, until it follows the new one. */
  readonly formerHeartbeatMs?: number | undefined;
  /** Whether its reports come as usual. Only its owner knows this; undefined while the usual interval is not known. */
  readonly reporting?: Reporting | undefined;
  /** Undefined until a broker of this version has received a report of the host. */
  readonly profile?: HostProfile | undefined;
  readonly checks: ReadonlyMap<string, CheckState>;
  /** The last results of its checks, the newest at the end; at most `stripMax`. */
  readonly strip: readonly { readonly atMs: number; readonly status: CheckStatus }[];
  /** The newest at the end; at most `transitionsMax`. */
  readonly transitions: readonly HostTransition[];
}

export const stripMax = 60;
export const transitionsMax = 100;
export const evidenceMax = 500;
export const addressesMax = 8;

/** Whether a state describes the health of a host, and not a stage of its discovery or removal. */
export function isHealth(state: HostState): boolean {
  return state === "healthy" || state === "degraded" || state === "suspect" || state === "down";
}
