import { BrokerState, type Finding, FindingSeverity, HostState, type StatusResponse } from "@mon/proto";
import type { Alerts } from "../alerts/alerts.ts";
import type { Fleet } from "../hosts/fleet.ts";
import { formatCount, formatDuration, formatValue } from "../i18n/unit.ts";
import { type IntakePoint, recentRejections } from "../intake/intake-history.ts";
import { adviceFor } from "../intake/rejection.ts";
import { OUTDATED_MS } from "../shell/use-status.ts";
import type { HealthLevel } from "../ui/health-level.ts";

/** How things stand, in a sentence: `All well` and the figures, or what is wrong, what it means and what to do. */
export interface Health {
  readonly level: HealthLevel;
  /** The verdict, in a few words. */
  readonly verdict: string;
  /** The figures or the reasons behind it, as whole sentences; empty when the verdict is enough. */
  readonly detail: string;
  /** What to do about it, as a whole sentence with commands in backticks; absent when there is nothing to do. */
  readonly remedy?: string;
}

/** What a verdict rests on. */
export interface HealthInputs {
  /** The broker's last answer; null before the first. */
  readonly status: StatusResponse | null;
  /** Milliseconds since the broker last answered; null when it never has. */
  readonly silenceMs: number | null;
  /** Whether the last question failed. */
  readonly failing: boolean;
  /** The hosts; null before they are known. */
  readonly fleet: Fleet | null;
  /** What fires, and whether rules are evaluated; null before it is known. */
  readonly alerts: Alerts | null;
  readonly history: readonly IntakePoint[];
}

/** From this part of the bound on, bytes in flight are worth a word. */
const IN_FLIGHT_HIGH = 0.8;
const REJECTIONS_SPAN_MS = 60_000;
const NAMED_MAX = 3;

/** Says how the broker, its cluster and its hosts are: a sentence for each thing that is wrong, the worst first, or one with figures. */
export function healthOf(inputs: HealthInputs): readonly [Health, ...Health[]] {
  const { status, silenceMs, failing } = inputs;
  if (status === null || silenceMs === null) {
    return failing
      ? [{ level: "bad", verdict: "No connection", detail: "The broker does not answer." }]
      : [{ level: "waiting", verdict: "Connecting", detail: "Loading the broker's status." }];
  }
  if (silenceMs > OUTDATED_MS) {
    const detail = `The broker has not answered for ${formatDuration(silenceMs)}. Figures are from before.`;
    return [{ level: "bad", verdict: "No answer", detail }];
  }
  if (status.state === BrokerState.STARTING)
    return [{ level: "waiting", verdict: "Starting", detail: "The broker is opening its store." }];
  if (status.state === BrokerState.DRAINING) {
    const detail = "The broker finishes what it has received and accepts nothing new.";
    return [{ level: "warning", verdict: "Stopping", detail }];
  }
  const [first, ...others] = [...status.findings.map(findingHealth), ...worryHealth(inputs, status)];
  return first === undefined ? [wellHealth(inputs, status)] : [first, ...others];
}

function findingHealth({ kind, severity, summary, meaning, remedy }: Finding): Health {
  return {
    level: severity === FindingSeverity.CRITICAL ? "bad" : "warning",
    // The text of an alert may begin with the name of a host, which stays as it is.
    verdict: kind.endsWith("_alert") ? summary : capitalised(summary),
    detail: meaning === "" ? "" : `${meaning}.`,
    ...(remedy !== "" && { remedy: sentences([remedy]) }),
  };
}

/** What else is wrong while the broker serves: memory at its bound, hosts that are not well, samples turned away. */
function worryHealth({ fleet, alerts, history }: HealthInputs, status: StatusResponse): Health[] {
  const worries: string[] = [];
  const inFlight = Number(status.intake?.bytesInFlight ?? 0);
  const bound = Number(status.intake?.bytesInFlightMax ?? 0);
  if (bound > 0 && inFlight > bound * IN_FLIGHT_HIGH) {
    const part = formatValue(inFlight / bound, "ratio");
    worries.push(`Reports on their way to the store take ${part} of their bound; the store is behind.`);
  }
  if (fleet !== null) {
    const told = new Set(status.findings.map(({ kind }) => kind));
    worries.push(...hostWorries(fleet, told, alerts?.downHosts));
  }
  const rejections = [...recentRejections(history, REJECTIONS_SPAN_MS)].sort((a, b) => b[1] - a[1]);
  if (rejections.length > 0) {
    const total = rejections.reduce((sum, [, count]) => sum + count, 0);
    const reasons = rejections.slice(0, NAMED_MAX).map(([reason]) => adviceFor(reason).title.toLowerCase());
    worries.push(`${formatCount(total)} rejected in the past minute: ${reasons.join(", ")}.`);
  }
  return worries.length === 0
    ? []
    : [{ level: "warning", verdict: "Needs a look", detail: worries.join(" ") }];
}

/**
 * @param told - the kinds of the broker's findings, which are not told again
 * @param downHosts - hosts that an alert names, which the broker tells as a finding
 */
function hostWorries(
  { total, troubles, alarm }: Fleet,
  told: ReadonlySet<string>,
  downHosts: ReadonlySet<string> = new Set(),
): string[] {
  const others = troubles.filter(
    ({ isSilence, names }) =>
      !(isSilence && told.has("hosts_silent")) &&
      !(names.length > 0 && names.every((name) => downHosts.has(name))),
  );
  const worries = others.map(({ state, count, names }) => {
    const named = names.slice(0, NAMED_MAX);
    const more = count - named.length;
    const list = [...named, ...(more > 0 ? [`${formatCount(more)} more`] : [])];
    const last = list.length > 1 ? ` and ${list.pop()}` : "";
    const are = count === 1 ? "is" : "are";
    return `${formatCount(count)} of ${plural(total, "host")} ${are} ${state}: ${list.join(", ")}${last}.`;
  });
  return alarm === "" || told.has("hosts_unheard") ? worries : [sentences([alarm]), ...worries];
}

function wellHealth({ fleet, alerts }: HealthInputs, status: StatusResponse): Health {
  if (fleet === null) return { level: "waiting", verdict: "Ready", detail: "Loading hosts." };
  if (fleet.total === 0) return { level: "waiting", verdict: "Ready", detail: "No host has reported yet." };
  const latency = status.intake?.ackLatency;
  const samplesPerSecond = status.intake?.samplesPerSecond ?? 0;
  // Hosts that report every few minutes are healthy between their reports.
  if (samplesPerSecond === 0 && !fleet.byState.has(HostState.HEALTHY)) {
    const detail = `${plural(fleet.total, "host")} known, and no report arrives now.`;
    return { level: "waiting", verdict: "No data", detail };
  }
  if (alerts?.haveRulesRun !== true) {
    const detail = `${plural(fleet.total, "host")} watched. Alert rules have not run yet.`;
    return { level: "waiting", verdict: "Ready", detail };
  }
  const figures = [
    `${plural(fleet.total, "host")} watched`,
    `${formatValue(samplesPerSecond, "none")} samples/s stored`,
  ];
  if (latency !== undefined && latency.count > 0n) {
    figures.push(`acks in ${formatValue(latency.p99Ms, "milliseconds")} (p99)`);
  }
  return { level: "good", verdict: "All well", detail: `${figures.join(", ")}.` };
}

/** A count with its noun: `1 host`, `3 hosts`, `12.3 k hosts`. */
export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** Lower-case fragments as sentences: capitals in front, full stops behind. */
function sentences(fragments: readonly string[]): string {
  return fragments
    .map((fragment) => fragment.trim())
    .filter((fragment) => fragment !== "")
    .map((fragment) => capitalised(fragment).replace(/[.]?$/, "."))
    .join(" ");
}

function capitalised(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}
