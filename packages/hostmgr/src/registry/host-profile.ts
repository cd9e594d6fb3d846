import type { Host, HostKind, HostProfile, HostSighting } from "./host.ts";
import { Interner, internLabels } from "./interner.ts";

type Labels = ReadonlyMap<string, string>;

/** When the reports of a host show several kinds, the later one in this list applies. */
const hostKinds: readonly HostKind[] = ["history", "sender", "instance", "machine"];

/** The label of a replicated record that holds the profile. Brokers of older versions store it like any other label. */
export const profileLabel = "__profile__";
/** The limits of a replicated record. */
const labelsMax = 64;
const labelValueLengthMax = 2_048;

const closeShare = 0.001;
/** Two brokers may differ by this many milliseconds on the time of a first report. */
const sameAgeMs = 2_000;
const noNames: readonly string[] = [];
const nameLists = new Interner<readonly string[]>();
const profiles = new Interner<HostProfile | undefined>();
/** The sorted names of each set of labels from series. */
const sortedNames = new WeakMap<Labels, readonly string[]>();

/** Returns the kind that takes precedence when a host's reports have indicated both. */
export function strongerKind(a: HostKind, b: HostKind): HostKind {
  return hostKinds.indexOf(b) > hostKinds.indexOf(a) ? b : a;
}

/**
 * Returns the profile of a host after a report, which is the same object if nothing has changed. A sender becomes a machine when it has
 * reported for `shortLivedMs`.
 */
export function profileAfter(
  host: Host,
  shown: HostKind,
  sighting: Pick<HostSighting, "atMs" | "origin" | "sender">,
  shortLivedMs: number,
): HostProfile {
  const { atMs } = sighting;
  const before = host.profile ?? {
    kind: shown,
    // Older brokers stored no profile. The time since which the host is healthy approximates its first report.
    firstReportMs: host.state === "healthy" ? host.sinceMs : undefined,
    labelNames: noNames,
    mixedUntilMs: undefined,
  };
  const strongest = strongerKind(before.kind, shown);
  const sinceMs =
    before.firstReportMs ?? (strongest === "sender" ? firstReportMsAt(atMs, shortLivedMs) : atMs);
  const kind = strongest === "sender" && atMs - sinceMs >= shortLivedMs ? "machine" : strongest;
  const firstReportMs = kind === "sender" ? sinceMs : undefined;
  // A machine that is also probed remains a machine when its own reports stop.
  const origin = before.origin === "own" ? "own" : (sighting.origin ?? before.origin);
  // The first sender is kept, so that a host with two senders causes no writes.
  const name = before.sender === undefined && kind !== "instance" ? sighting.sender : undefined;
  const isSame = kind === before.kind && firstReportMs === before.firstReportMs && origin === before.origin;
  if (isSame && name === undefined) return before;
  const sender = name === undefined ? before.sender : { name, isLate: false };
  return changedProfile(before, (profile) => {
    profile.kind = kind;
    profile.firstReportMs = firstReportMs;
    profile.origin = origin;
    profile.sender = sender;
  });
}

/** Returns a profile with the age of its host that another broker has found, if that is greater; otherwise the same object. */
export function withAge(
  profile: HostProfile,
  other: Pick<HostProfile, "kind" | "firstReportMs">,
): HostProfile {
  const { kind, firstReportMs = Number.POSITIVE_INFINITY } = other;
  if (profile.kind !== "sender" || profile.firstReportMs === undefined) return profile;
  if (kind !== "machine" && firstReportMs > profile.firstReportMs - sameAgeMs) return profile;
  return changedProfile(profile, (draft) => {
    draft.kind = kind;
    draft.firstReportMs = other.firstReportMs;
  });
}

/** The last time of a first report. */
let lastFirstReportMs = Number.NEGATIVE_INFINITY;

/** Senders that begin within a thousandth of `shortLivedMs` get the same time, so that they can share a profile. */
function firstReportMsAt(atMs: number, shortLivedMs: number): number {
  if (atMs < lastFirstReportMs || atMs - lastFirstReportMs > shortLivedMs * closeShare)
    lastFirstReportMs = atMs;
  return lastFirstReportMs;
}

/** Whether two durations are equal within a thousandth, or are both unknown. */
export function areClose(aMs: number | undefined, bMs: number | undefined): boolean {
  return aMs === undefined || bMs === undefined ? aMs === bMs : Math.abs(aMs - bMs) <= aMs * closeShare;
}

type ProfileDraft = { -readonly [Name in keyof HostProfile]: HostProfile[Name] };

/** Hosts that report together get equal profiles at the same time, so these are compared with the last few of their sender. */
const recentProfiles = new Interner<HostProfile[]>();
const recentProfilesMax = 6;

/** Returns a changed copy of a profile, or an equal one of another host. */
export function changedProfile(before: HostProfile, change: (profile: ProfileDraft) => void): HostProfile {
  const { kind, origin, firstReportMs, labelNames, mixedUntilMs, rhythm, agentStoppedMs, sender } = before;
  const profile = { kind, origin, firstReportMs, labelNames, mixedUntilMs, rhythm, agentStoppedMs, sender };
  change(profile);
  const recent = recentProfiles.intern(profile.sender?.name ?? "", () => []);
  for (const other of recent) {
    if (profile.sender?.isLate === other.sender?.isLate) profile.sender = other.sender;
    if (isSameRhythm(profile.rhythm, other.rhythm)) profile.rhythm = other.rhythm;
    if (isSameProfile(profile, other)) return other;
  }
  if (recent.unshift(profile) > recentProfilesMax) recent.pop();
  return profile;
}

function isSameProfile(a: HostProfile, b: HostProfile): boolean {
  return (
    a.kind === b.kind &&
    a.origin === b.origin &&
    a.firstReportMs === b.firstReportMs &&
    a.labelNames === b.labelNames &&
    a.mixedUntilMs === b.mixedUntilMs &&
    a.agentStoppedMs === b.agentStoppedMs &&
    a.rhythm === b.rhythm &&
    a.sender === b.sender
  );
}

function isSameRhythm(a: HostProfile["rhythm"], b: HostProfile["rhythm"]): boolean {
  return areClose(a?.intervalMs, b?.intervalMs) && areClose(a?.silentAfterMs, b?.silentAfterMs);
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
 * Returns the labels and the profile of a host after a change of its labels. Labels from the host file or a registration (`given`) take precedence over those that
 * all its series have in common (`shared`).
 *
 * @param labels - an omitted part stays unchanged
 */
export function withLabels(
  host: Host,
  labels: { readonly given?: Labels; readonly shared?: Labels },
): Pick<Host, "labels" | "profile"> {
  const { profile } = host;
  if (profile === undefined) return { labels: labels.given ?? host.labels, profile };
  const current = (isShared: boolean): Labels =>
    new Map([...host.labels].filter(([name]) => profile.labelNames.includes(name) === isShared));
  const hasGiven = labels.given !== undefined || host.labels.size !== profile.labelNames.length;
  const { given = hasGiven ? current(false) : undefined, shared = current(true) } = labels;
  const room = Math.max(0, labelsMax - 1 - (given?.size ?? 0));
  const added =
    given === undefined && shared.size <= room
      ? shared
      : new Map([...shared].filter(([name]) => !given?.has(name)).slice(0, room));
  const labelNames = sortedNamesOf(added);
  return {
    labels: given === undefined ? added : internLabels([...added, ...given]),
    profile:
      labelNames === profile.labelNames
        ? profile
        : changedProfile(profile, (draft) => {
            draft.labelNames = labelNames;
          }),
  };
}

function sortedNamesOf(labels: Labels): readonly string[] {
  const names = sortedNames.get(labels) ?? internNames([...labels.keys()].sort());
  sortedNames.set(labels, names);
  return names;
}

function internNames(names: readonly string[]): readonly string[] {
  return names.length === 0 ? noNames : nameLists.intern(JSON.stringify(names), () => names);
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
  return { labels: withoutProfile(all), profile: profiles.intern(value, () => parseProfile(value)) };
}

/** Returns the labels of a record without the one that holds the profile. */
export function withoutProfile(all: Labels): Labels {
  return internLabels([...all].filter(([name]) => name !== profileLabel));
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
      labelNames: internNames(labelNames),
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
