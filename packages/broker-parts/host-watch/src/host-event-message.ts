import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Host, HostSighting } from "@mon/hostmgr/hosts";
import {
  type CheckState,
  type HeardReport,
  type HostHandover,
  type HostTransition,
  internLabels,
  type Maintenance,
} from "@mon/hostmgr/internal";
import type * as wire from "@mon/proto";
import * as peer from "@mon/proto/internal";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";
import {
  checkMessage,
  checkStatuses,
  hostKinds,
  hostOrigins,
  hostSources,
  hostStates,
  maintenanceMessage,
  stripMessage,
  transitionMessage,
  watchedHostMessage,
} from "./host-message.ts";

/** Converts an event to its wire message, for another broker. */
export function eventMessage(event: HostEvent): MessageInitShape<typeof peer.HostWordSchema> {
  const { key } = event;
  switch (event.is) {
    case "sighting":
      return { key, word: { case: "sighting", value: sightingMessage(event.sighting) } };
    case "heartbeat":
      return { key, word: { case: "heartbeatMs", value: BigInt(event.atMs) } };
    case "agentStopped":
      return { key, word: { case: "agentStoppedMs", value: BigInt(event.atMs) } };
    case "report":
      return { key, word: { case: "reported", value: reportMessage(event.report) } };
    case "unseen":
      return { key, word: { case: "unseen", value: hostSources.valueOf(event.source) } };
    case "maintenance": {
      const maintenance = event.maintenance && maintenanceMessage(event.maintenance);
      return { key, word: { case: "maintained", value: maintenance === undefined ? {} : { maintenance } } };
    }
    case "labels":
      return { key, word: { case: "labels", value: { values: Object.fromEntries(event.labels) } } };
    case "seriesLabels":
      return { key, word: { case: "seriesLabels", value: { values: Object.fromEntries(event.labels) } } };
    case "identity": {
      const value = { ...event.identity, bootMs: BigInt(event.identity.bootMs) };
      return { key, word: { case: "identity", value } };
    }
    case "handover":
      return { key, word: { case: "memory", value: handoverMessage(event.handover) } };
    default:
      return event satisfies never;
  }
}

/**
 * Converts a wire message to an event. Returns undefined for a kind that this version does not know.
 *
 * @param aheadMs - how far this broker's clock is ahead of the sender's. The times of leases, heartbeats and reports are
 *   shifted to this broker's clock
 */
export function eventOf({ key, word }: peer.HostWord, aheadMs = 0): HostEvent | undefined {
  switch (word.case) {
    case "sighting": {
      const sighting = sightingOf(word.value, aheadMs);
      return sighting && { key, is: "sighting", sighting };
    }
    case "heartbeatMs":
      return { key, is: "heartbeat", atMs: Number(word.value) + aheadMs };
    case "agentStoppedMs":
      return { key, is: "agentStopped", atMs: Number(word.value) + aheadMs };
    case "reported":
      return { key, is: "report", report: reportOf(word.value, aheadMs) };
    case "unseen": {
      const source = hostSources.nameOf(word.value);
      return source && { key, is: "unseen", source };
    }
    case "maintained":
      return { key, is: "maintenance", maintenance: maintenanceOf(word.value.maintenance) };
    case "labels":
      return { key, is: "labels", labels: new Map(Object.entries(word.value.values)) };
    case "seriesLabels":
      return { key, is: "seriesLabels", labels: internLabels(Object.entries(word.value.values)) };
    case "identity": {
      const { source, labels, bootMs } = word.value;
      return { key, is: "identity", identity: { source, labels, bootMs: Number(bootMs) } };
    }
    case "memory":
      return { key, is: "handover", handover: handoverOf(word.value, aheadMs) };
    case undefined:
      return undefined;
    default:
      return word satisfies never;
  }
}

const { TAKEN, REFUSED, ELSEWHERE } = peer.HostWordFate;

export function outcomeMessage(outcome: HostEventOutcome): peer.HostWordFate {
  return outcome === "refused" ? REFUSED : outcome === "not owner" ? ELSEWHERE : TAKEN;
}

export function outcomeOf(fate: peer.HostWordFate): HostEventOutcome {
  return fate === TAKEN ? "applied" : fate === ELSEWHERE ? "not owner" : "refused";
}

/** Builds the response to `AskForHost`, which holds the full state of a host. */
export function hostAnswer(
  host: Host,
  brokerId: string,
): MessageInitShape<typeof peer.AskForHostResponseSchema> {
  return { host: watchedHostMessage(host, brokerId), memory: handoverMessage(host) };
}

/** Converts a response to `AskForHost` to a host, or returns undefined if it has none. */
export function hostOfAnswer({ host, memory }: peer.AskForHostResponse): Host | undefined {
  const state = host && hostStates.nameOf(host.state);
  if (host === undefined || memory === undefined || state === undefined) return undefined;
  const { key, hostId, agentVersion, addresses, labels, sinceMs, maintenance } = host;
  return {
    key,
    addresses,
    state,
    sinceMs: Number(sinceMs),
    hostId: hostId || undefined,
    agentVersion: agentVersion || undefined,
    labels: new Map(Object.entries(labels)),
    maintenance: maintenanceOf(maintenance),
    ...handoverOf(memory),
  };
}

/** When a host was last active, which only its owner knows. */
export type HostActivity = Pick<Host, "lastReportMs" | "lastHeartbeatMs" | "strip">;

/** @param withStrip - whether to add the results of its last checks */
export function activityMessage(
  host: Host,
  withStrip: boolean,
): MessageInitShape<typeof peer.HostSignsSchema> {
  const { key, lastReportMs = 0, lastHeartbeatMs = 0 } = host;
  const times = { lastReportMs: BigInt(lastReportMs), lastHeartbeatMs: BigInt(lastHeartbeatMs) };
  return { key, ...times, strip: withStrip ? stripMessage(host) : [] };
}

export function activityOf({ lastReportMs, lastHeartbeatMs, strip }: peer.HostSigns): HostActivity {
  return {
    lastReportMs: Number(lastReportMs) || undefined,
    lastHeartbeatMs: Number(lastHeartbeatMs) || undefined,
    strip: stripOf(strip),
  };
}

function reportMessage({
  atMs,
  delayMs = 0,
  known,
  isLast = false,
}: HeardReport): MessageInitShape<typeof peer.HostReportedSchema> {
  const { intervalMs = 0, ageMs = 0 } = known ?? {};
  return {
    atMs: BigInt(atMs),
    delayMs: BigInt(delayMs),
    isLast,
    intervalMs: BigInt(Math.round(intervalMs)),
    ageMs: BigInt(Math.round(ageMs)),
  };
}

function reportOf(message: peer.HostReported, aheadMs: number): HeardReport {
  const { atMs, delayMs, intervalMs, ageMs, isLast } = message;
  const known = { intervalMs: Number(intervalMs), ageMs: Number(ageMs) };
  return {
    atMs: Number(atMs) + aheadMs,
    delayMs: Number(delayMs),
    isLast,
    known: known.intervalMs === 0 ? undefined : known,
  };
}

function sightingMessage(sighting: HostSighting): MessageInitShape<typeof peer.HostSightingSchema> {
  const { source, address = "", hostId = "", labels, agentVersion = "", leaseMs = 0, atMs } = sighting;
  return {
    source: hostSources.valueOf(source),
    address,
    hostId,
    agentVersion,
    ...(labels !== undefined && { labels: { values: Object.fromEntries(labels) } }),
    leaseMs: BigInt(leaseMs),
    atMs: BigInt(atMs),
    kind: sighting.kind === undefined ? peer.HostKind.UNSPECIFIED : hostKinds.valueOf(sighting.kind),
    ...(sighting.origin && { origin: hostOrigins.valueOf(sighting.origin) }),
    sender: sighting.sender ?? "",
  };
}

function sightingOf(message: peer.HostSighting, aheadMs: number): HostSighting | undefined {
  const { address, hostId, labels, agentVersion, leaseMs, atMs } = message;
  const source = hostSources.nameOf(message.source);
  if (source === undefined || (address === "" && hostId === "")) return undefined;
  return {
    source,
    address: address || undefined,
    hostId: hostId || undefined,
    labels: labels && new Map(Object.entries(labels.values)),
    agentVersion: agentVersion || undefined,
    kind: hostKinds.nameOf(message.kind),
    origin: hostOrigins.nameOf(message.origin),
    sender: message.sender || undefined,
    leaseMs: Number(leaseMs) || undefined,
    atMs: Number(atMs) + aheadMs,
  };
}

function maintenanceOf(message: wire.HostMaintenance | undefined): Maintenance | undefined {
  if (message === undefined) return undefined;
  const { untilMs, by, reason } = message;
  return { untilMs: Number(untilMs) || undefined, by, reason };
}

function handoverMessage(handover: HostHandover): MessageInitShape<typeof peer.HostMemorySchema> {
  const { checks, transitions, sources, lastReportMs = 0, lastHeartbeatMs = 0 } = handover;
  return {
    checks: [...checks].map(([checkId, check]) => {
      const { successes, failures } = check;
      return { check: checkMessage(checkId, check), successes, failures };
    }),
    strip: stripMessage(handover),
    transitions: transitions.map(transitionMessage),
    sources: [...sources].map(([source, { seenMs, leaseMs = 0 }]) => ({
      source: hostSources.valueOf(source),
      seenMs: BigInt(seenMs),
      leaseMs: BigInt(leaseMs),
    })),
    lastReportMs: BigInt(lastReportMs),
    lastHeartbeatMs: BigInt(lastHeartbeatMs),
  };
}

/** Leaves out what this version does not know, such as a state that a newer broker has. */
function handoverOf(message: peer.HostMemory, aheadMs = 0): HostHandover {
  const { checks, strip, transitions, sources, lastReportMs, lastHeartbeatMs } = message;
  return {
    checks: new Map(checks.flatMap((check) => checkOf(check))),
    strip: stripOf(strip),
    transitions: transitions.flatMap(transitionOf),
    sources: new Map(
      sources.flatMap(({ source, seenMs, leaseMs }) => {
        const known = hostSources.nameOf(source);
        return known === undefined
          ? []
          : [[known, { seenMs: Number(seenMs) + aheadMs, leaseMs: Number(leaseMs) || undefined }]];
      }),
    ),
    lastReportMs: Number(lastReportMs) || undefined,
    lastHeartbeatMs: lastHeartbeatMs === 0n ? undefined : Number(lastHeartbeatMs) + aheadMs,
  };
}

function stripOf(strip: readonly wire.CheckPoint[]): Host["strip"] {
  return strip.flatMap(({ atMs, status }) => {
    const known = checkStatuses.nameOf(status);
    return known === undefined ? [] : [{ atMs: Number(atMs), status: known }];
  });
}

function checkOf({ check, successes, failures }: peer.HostCheckMemory): [string, CheckState][] {
  if (check === undefined) return [];
  const { checkId, lastAtMs, lastDurationMs: durationMs, output } = check;
  const lastStatus = checkStatuses.nameOf(check.lastStatus);
  const last =
    lastStatus === undefined
      ? undefined
      : { checkId, status: lastStatus, atMs: Number(lastAtMs), durationMs, output };
  return [[checkId, { status: checkStatuses.nameOf(check.status), successes, failures, last }]];
}

function transitionOf(message: wire.HostTransition): HostTransition[] {
  const { seq, reason, evidence, atMs } = message;
  const to = hostStates.nameOf(message.to);
  if (to === undefined) return [];
  return [
    { seq: Number(seq), from: hostStates.nameOf(message.from), to, reason, evidence, atMs: Number(atMs) },
  ];
}
