import { worstStatus } from "../checks/check-state.ts";
import type { Host, HostState } from "./host.ts";

export interface VerdictOptions {
  /** The interval at which hosts send heartbeats. Default 30,000 ms. */
  readonly heartbeatMs: number;
  /** The number of missed heartbeats after which a host is down. Default 3. It is suspect after the first. */
  readonly heartbeatsMissedMax: number;
  /**
   * How long a host is down before it is forgotten. Listed and registered hosts are never forgotten, and by default no host is, because
   * that would end its alert although nothing has recovered.
   */
  readonly forgetAfterMs: number;
}

export const defaultVerdictOptions: VerdictOptions = Object.freeze({
  heartbeatMs: 30_000,
  heartbeatsMissedMax: 3,
  forgetAfterMs: Number.POSITIVE_INFINITY,
});

/** The state of a host, and why. */
export interface Verdict {
  readonly state: HostState;
  readonly reason: string;
  /** Describes the details. It is a function because most verdicts change nothing, and need no text. */
  readonly evidenceOf: (host: Host) => string;
  /** When the state began. If absent, it begins now. */
  readonly sinceMs?: number;
}

/** A heartbeat is late after 1.5 intervals, since clocks and networks are not exact. */
export const lateAfterIntervals = 1.5;

/**
 * Returns the state of a host from its reports, checks and heartbeats. The worst of them decides. It is a pure function.
 *
 * @param mayFall - whether a failing host may be marked as down, which `decideDown` decides; otherwise it is suspect
 */
export function verdictOn(
  host: Host,
  nowMs: number,
  mayFall: boolean,
  options: VerdictOptions = defaultVerdictOptions,
): Verdict {
  // The host was only found by a scan or a beacon, so its health is not tracked.
  if (!isRegistered(host)) return host.hostId === undefined ? discovered : identified;
  const reports = byReports(host);
  const isSilent = reports?.state === "down";
  const worst =
    (isSilent ? reports : worseOf(worseOf(byChecks(host), byHeartbeat(host, nowMs, options)), reports)) ??
    registered;
  if (worst.state !== "down") return worst;
  if (!mayFall && host.state !== "down") {
    const reason = isSilent ? reportReasons.late : `${worst.reason}; not confirmed`;
    return { state: "suspect", reason, evidenceOf: worst.evidenceOf };
  }
  const isExpected = host.sources.has("file") || host.sources.has("api");
  // Count from the transition, because `sinceMs` of a silent host is its last known report, which may be much earlier.
  const downMs = isSilent ? (host.transitions.at(-1)?.atMs ?? host.sinceMs) : host.sinceMs;
  if (host.state === "down" && !isExpected && nowMs - downMs >= options.forgetAfterMs) {
    return { state: "forgotten", reason: "down for long", evidenceOf: worst.evidenceOf };
  }
  return worst;
}

const badness: readonly HostState[] = ["healthy", "degraded", "suspect", "down"];

/** Whether the first state is a worse state of health than the second. */
export function isWorse(state: HostState, other: HostState): boolean {
  return badness.indexOf(state) > badness.indexOf(other);
}

/** The worse verdict; the first of two equal ones. */
function worseOf(a: Verdict | undefined, b: Verdict | undefined): Verdict | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return isWorse(b.state, a.state) ? b : a;
}

/** The reasons for states that reports decide. They are stored in replicated records and compared, so they must not change. */
export const reportReasons = {
  regular: "its reports come",
  late: "its reports are late",
  silent: "its reports stopped",
  /** The host's agent is alive, but sends no reports. */
  missing: "it sends heartbeats, but no reports",
  /** Its reports arrive, but are too old for rules to see them. */
  behind: "its clock is behind",
} as const;

export const failedCheckReason = "a check fails";

function verdict(state: HostState, reason: string, evidenceOf: Verdict["evidenceOf"] = () => ""): Verdict {
  return { state, reason, evidenceOf };
}

const discovered = verdict("discovered", "an address answers", ({ addresses }) => addresses.at(-1) ?? "");
const identified = verdict("identified", "an agent said who it is", ({ agentVersion = "" }) => agentVersion);
const registered = verdict("registered", "nothing is known of its health");
const allPass = verdict("healthy", "all checks pass");
const beats = verdict("healthy", "its heartbeat comes");
const beatsMissing = verdict("degraded", "it sends reports, but no heartbeats", heartbeatEvidence);
const beatLate = verdict("suspect", "its heartbeat is late", heartbeatEvidence);
const beatOverdue = verdict("down", "its heartbeat is overdue", heartbeatEvidence);
const reportsRegular = verdict("healthy", reportReasons.regular);
const reportsBehind = verdict("degraded", reportReasons.behind, behindEvidence);
const reportsMissing = verdict("degraded", reportReasons.missing, reportEvidence);
const reportsLate = verdict("suspect", reportReasons.late, reportEvidence);

function byReports({ reporting, lastHeartbeatMs = 0 }: Host): Verdict | undefined {
  if (reporting === undefined) return undefined;
  const { is, lastMs, intervalMs, behindMs } = reporting;
  if (is === "regular") return behindMs === undefined ? reportsRegular : reportsBehind;
  if (is === "late") return reportsLate;
  // A heartbeat that arrived after the next report was due shows that the host is alive.
  if (lastHeartbeatMs > lastMs + (intervalMs ?? 0)) return reportsMissing;
  return { state: "down", reason: reportReasons.silent, evidenceOf: reportEvidence, sinceMs: lastMs };
}

function behindEvidence({ reporting }: Host): string {
  return `its samples are ${Math.round(reporting!.behindMs! / 60_000)} minutes old when they arrive: check the clock and the queue of its sender`;
}

function reportEvidence({ reporting, profile }: Host): string {
  const { lastMs, intervalMs } = reporting!;
  const usual = intervalMs === undefined ? "" : `, usually every ${secondsOf(intervalMs)} s`;
  const through = profile?.sender === undefined ? "" : `, through ${profile.sender.name}`;
  // A template would keep its parts in memory for as long as the transition.
  return ["no report since ", new Date(lastMs).toISOString(), usual, through].join("");
}

function heartbeatEvidence({ lastHeartbeatMs }: Host): string {
  return `no heartbeat since ${new Date(lastHeartbeatMs!).toISOString()}`;
}

function secondsOf(lengthMs: number): number {
  return Number((lengthMs / 1_000).toPrecision(2));
}

/** Whether the host is watched: it reports, is listed or is registered. A scan that finds it is not enough. */
function isRegistered({ sources }: Host): boolean {
  return sources.has("report") || sources.has("file") || sources.has("api");
}

function byChecks({ checks }: Host): Verdict | undefined {
  const status = checks.size === 0 ? undefined : worstStatus(checks.values());
  if (status === undefined) return undefined;
  if (status === "passing") return allPass;
  const evidence = [...checks.values()].find((check) => check.status === status)?.last?.output ?? "";
  return status === "critical"
    ? verdict("down", failedCheckReason, () => evidence)
    : verdict("degraded", "a check warns", () => evidence);
}

function byHeartbeat(
  { lastHeartbeatMs, formerHeartbeatMs, reporting, lastReportMs = 0 }: Host,
  nowMs: number,
  { heartbeatMs: usualMs, heartbeatsMissedMax }: VerdictOptions,
): Verdict | undefined {
  if (lastHeartbeatMs === undefined) return undefined;
  const heartbeatMs = formerHeartbeatMs ?? usualMs;
  const silentMs = nowMs - lastHeartbeatMs;
  const isOverdue = silentMs >= heartbeatMs * heartbeatsMissedMax;
  if (!isOverdue && silentMs <= heartbeatMs * lateAfterIntervals) return beats;
  // A report that arrived after the next heartbeat was due shows that the host is alive.
  if (
    isOverdue &&
    reporting?.is === "regular" &&
    lastReportMs > lastHeartbeatMs + heartbeatMs * lateAfterIntervals
  )
    return beatsMissing;
  return isOverdue ? beatOverdue : beatLate;
}
