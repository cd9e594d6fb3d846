import type { Host, HostKind, HostOrigin, HostProfile } from "./host.ts";

type Labels = ReadonlyMap<string, string>;

/** When the reports of a host show several kinds, the later one in this list applies. */
const hostKinds: readonly HostKind[] = ["history", "sender", "instance", "machine"];

/** The label of a replicated record that holds the profile. Brokers of older versions store it like any other label. */
const profileLabel = "__profile__";
/** The limits of a replicated record. */
const labelsMax = 64;
const labelValueLengthMax = 2_048;

/** Returns the kind that takes precedence when a host's reports have indicated both. */
export function strongerKind(a: HostKind, b: HostKind): HostKind {
  return hostKinds.indexOf(b) > hostKinds.indexOf(a) ? b : a;
}

/** The profile of a host after a report. A sender becomes a machine when it has reported for `shortLivedMs`. */
export function profileAfter(host: Host, shown: HostKind, atMs: number, shortLivedMs: number): HostProfile {
  const before = host.profile ?? {
    kind: shown,
    // Older brokers stored no profile. The time since which the host is healthy approximates its first report.
    firstReportMs: host.state === "healthy" ? host.sinceMs : undefined,
    labelNames: [],
    mixedUntilMs: undefined,
  };
  const kind = strongerKind(before.kind, shown);
  if (kind !== "sender") return { ...before, kind, firstReportMs: undefined };
  const { firstReportMs = atMs } = before;
  return atMs - firstReportMs >= shortLivedMs
    ? { ...before, kind: "machine", firstReportMs: undefined }
    : { ...before, kind, firstReportMs };
}

/** The profile after a report of this origin. A machine that is also probed remains a machine when its own reports stop. */
export function withOrigin(profile: HostProfile, origin: HostOrigin | undefined): HostProfile {
  return origin === undefined || profile.origin === "own" ? profile : { ...profile, origin };
}

/** The profile after a report through this sender. It keeps the first one, so that a host with two senders causes no writes. */
export function withSender(profile: HostProfile, name: string | undefined): HostProfile {
  const isKept = name === undefined || profile.sender !== undefined || profile.kind === "instance";
  return isKept ? profile : { ...profile, sender: { name, isLate: false } };
}

/**
 * Whether a host is expected to end, as jobs, pods and probed sites are, so that it is not marked as down when its reports stop.
 *
 * @param lastMs - the time of its last report
 * @returns undefined for a host without a profile
 */
export function mayEnd(host: Host, lastMs: number, shortLivedMs: number): boolean | undefined {
  if (isExpected(host)) return false;
  if (host.profile === undefined) return undefined;
  const { kind, origin, firstReportMs = lastMs } = host.profile;
  if (origin === "probe") return true;
  return kind === "sender" ? lastMs - firstReportMs < shortLivedMs : kind !== "machine";
}

/** Whether a host is known only from old or derived samples. It is listed, but not watched. */
export function isHistoryOnly(host: Host): boolean {
  return host.profile?.kind === "history" && !isExpected(host);
}

/** Whether a host is expected to stay up: it is in the host file, is registered, or runs an agent. */
function isExpected({ sources, agentVersion, lastHeartbeatMs }: Host): boolean {
  return (
    sources.has("file") || sources.has("api") || agentVersion !== undefined || lastHeartbeatMs !== undefined
  );
}

/**
 * Returns a copy of a host with new labels. Labels from the host file or a registration (`given`) take precedence over those that
 * all its series have in common (`shared`).
 *
 * @param labels - an omitted part stays unchanged
 */
export function withLabels(host: Host, labels: { readonly given?: Labels; readonly shared?: Labels }): Host {
  const { profile } = host;
  if (profile === undefined) return { ...host, labels: labels.given ?? host.labels };
  const current = (isShared: boolean): Labels =>
    new Map([...host.labels].filter(([name]) => profile.labelNames.includes(name) === isShared));
  const { given = current(false), shared = current(true) } = labels;
  const room = Math.max(0, labelsMax - 1 - given.size);
  const added = [...shared].filter(([name]) => !given.has(name)).slice(0, room);
  const labelNames = added.map(([name]) => name).sort();
  return { ...host, labels: new Map([...added, ...given]), profile: { ...profile, labelNames } };
}

/** The labels of a host's replicated record. The profile is left out when the record has no room for it. */
export function recordLabelsOf({ labels, profile }: Host): Labels {
  if (profile === undefined || labels.size >= labelsMax) return labels;
  const { kind, firstReportMs = 0, mixedUntilMs = 0, labelNames } = profile;
  const { rhythm, origin, agentStoppedMs, sender } = profile;
  // A broker ignores the elements that it does not know.
  const { intervalMs = 0, silentAfterMs = 0 } = rhythm ?? {};
  const count = sender ? 6 : agentStoppedMs ? 4 : origin ? 3 : rhythm ? 2 : 0;
  const later = [intervalMs, silentAfterMs, origin ?? "", agentStoppedMs, sender?.name, sender?.isLate].slice(
    0,
    count,
  );
  const value = JSON.stringify([kind, firstReportMs, mixedUntilMs, labelNames, ...later]);
  return value.length > labelValueLengthMax ? labels : new Map(labels).set(profileLabel, value);
}

/** The reverse of {@link recordLabelsOf}. An invalid profile is ignored. */
export function splitRecordLabels(all: Labels): Pick<Host, "labels" | "profile"> {
  const value = all.get(profileLabel);
  if (value === undefined) return { labels: all, profile: undefined };
  const labels = new Map(all);
  labels.delete(profileLabel);
  return { labels, profile: parseProfile(value) };
}

function parseProfile(value: string): HostProfile | undefined {
  try {
    const [kind, firstReportMs, mixedUntilMs, labelNames, ...later] = JSON.parse(value);
    const [intervalMs, silentAfterMs, origin, agentStoppedMs, name, isLate] = later;
    if (!hostKinds.includes(kind) || !Array.isArray(labelNames)) return undefined;
    return {
      kind,
      firstReportMs: Number(firstReportMs) || undefined,
      mixedUntilMs: Number(mixedUntilMs) || undefined,
      labelNames,
      ...((origin === "probe" || origin === "own") && { origin }),
      ...(Number.isFinite(agentStoppedMs) && { agentStoppedMs }),
      ...(typeof name === "string" && { sender: { name, isLate: isLate === true } }),
      ...([intervalMs, silentAfterMs].every((ms) => Number.isFinite(ms) && ms > 0) && {
        rhythm: { intervalMs, silentAfterMs },
      }),
    };
  } catch {
    // The next report of the host gives it a new profile.
    return undefined;
  }
}
