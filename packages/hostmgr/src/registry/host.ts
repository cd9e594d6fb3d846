import type { CheckState, CheckStatus } from "../checks/check-state.ts";
import type { Reporting } from "../silence/report-deadlines.ts";

/** How a host became known: from a scan, a multicast beacon, the host file, a registration, or its own reports. */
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
  /** Its report or heartbeat is late, or it is failing while the broker doubts that it is down. */
  | "suspect"
  | "down"
  /** It was down for so long that it is deleted. */
  | "forgotten";

/** The kind of a host, as inferred from its reports. */
export type HostKind =
  /** The host has only old or derived samples. */
  | "history"
  /** The host sends fresh samples. It becomes a `machine` once it has done so for long enough. */
  | "sender"
  /** A pod, or a process with a `service.instance.id`. It never becomes a machine by age. */
  | "instance"
  /** A long-lived host, which is marked as down when its reports stop. */
  | "machine";

/** Whether a host has samples of its `own`, or only the results of a `probe` by blackbox_exporter. */
export type HostOrigin = "probe" | "own";

/** The sender through which a host reports. */
export interface HostSender {
  readonly name: string;
  /** Whether the sender is silent or far behind, and this host's reports are missing or old because of that. */
  readonly isLate: boolean;
}

/** What brokers have learned from the reports of a host. */
export interface HostProfile {
  readonly kind: HostKind;
  /** Once it is `own`, it stays so. Absent until a report has shown it. */
  readonly origin?: HostOrigin | undefined;
  /** When a sender began to report; undefined for other kinds. */
  readonly firstReportMs: number | undefined;
  /** The names of the host's labels that come from its series. */
  readonly labelNames: readonly string[];
  /** Until this time several machines are assumed to report under the host's id. */
  readonly mixedUntilMs: number | undefined;
  /** Roughly how often the host reports, so that its next owner knows when it is overdue. */
  readonly rhythm?: { readonly intervalMs: number; readonly silentAfterMs: number } | undefined;
  /** When its agent stopped gracefully. The next heartbeat removes this. */
  readonly agentStoppedMs?: number | undefined;
  /** Set if the host's reports come through a program that also forwards those of other hosts. */
  readonly sender?: HostSender | undefined;
}

/** One observation of a host by one source. */
export interface HostSighting {
  readonly source: HostSource;
  /** host:port of its agent; absent for a host that only reports. */
  readonly address?: string | undefined;
  /** Absent until the agent has been identified. */
  readonly hostId?: string | undefined;
  readonly labels?: ReadonlyMap<string, string> | undefined;
  readonly agentVersion?: string | undefined;
  /** The kind that the host's reports indicate; absent for other sources. */
  readonly kind?: HostKind | undefined;
  /** Where the host's samples come from, if its reports have shown that. */
  readonly origin?: HostOrigin | undefined;
  /** The name of the program that has forwarded the report, if it forwards those of other hosts too. */
  readonly sender?: string | undefined;
  /** How long the sighting is valid. Default: until the source removes it. */
  readonly leaseMs?: number | undefined;
  readonly atMs: number;
}

/** When a source last saw a host, and its lease. */
export interface HostSourceState {
  readonly seenMs: number;
  /** The duration of the lease, counted from {@link seenMs}; undefined if it lasts until the source removes the host. */
  readonly leaseMs: number | undefined;
}

/** A maintenance window, during which a host causes no alerts. */
export interface Maintenance {
  /** When the maintenance ends; undefined if it has to be ended manually. */
  readonly untilMs: number | undefined;
  readonly by: string;
  readonly reason: string;
}

/** A change of a host's state. */
export interface HostTransition {
  /** The sequence number among the host's transitions. */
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
  /** The agent's addresses as host:port, the most recently seen last. */
  readonly addresses: readonly string[];
  readonly labels: ReadonlyMap<string, string>;
  readonly sources: ReadonlyMap<HostSource, HostSourceState>;
  readonly agentVersion: string | undefined;
  readonly state: HostState;
  readonly sinceMs: number;
  readonly maintenance: Maintenance | undefined;
  readonly lastReportMs: number | undefined;
  /** Undefined for a host that sends no heartbeats, so that their absence is not a failure. */
  readonly lastHeartbeatMs: number | undefined;
  /** The previous heartbeat interval. After the setting has changed, it applies until the host adopts the new one. */
  readonly formerHeartbeatMs?: number | undefined;
  /** Whether the host is reporting normally. Only its owner knows this. Undefined until its usual interval is known. */
  readonly reporting?: Reporting | undefined;
  /** Undefined until a broker of this version has received a report of the host. */
  readonly profile?: HostProfile | undefined;
  readonly checks: ReadonlyMap<string, CheckState>;
  /** The last results of its checks, the newest at the end; at most `stripMax`. */
  readonly strip: readonly { readonly atMs: number; readonly status: CheckStatus }[];
  /** The most recent changes of state, newest last; at most `transitionsMax`. */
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
