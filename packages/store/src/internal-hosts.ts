/*
 * Brokers store their own series under the ids of internal hosts. Each id ends in `.hosts-HOUR-DIGIT`, which is how brokers of all
 * releases know not to watch it. The ids are stored, so these forms must not change:
 *
 *   mon-rules.hosts-WRITER-PART[.hosts-HOUR-TENTH]           results of rules, and the metrics that brokers record
 *   mon-rules.hosts-WRITER-0.BROKER[.PROBE].hosts-WRITER-0   the canary
 *   BROKER[.xN].hosts-HOUR-PART                              the history of hosts
 */
import { murmur3 } from "./bytes/murmur3.ts";
import type { HostEntry, HostsRequest } from "./store.ts";

/** The prefix of the host ids under which brokers store the results of alert rules. Host lists omit these pseudo-hosts. */
export const ruleHostPrefix = "mon-rules.hosts-";
/** Selects the hosts that {@link isUnlistedHost} accepts. There are about 16 for each hour. */
export const unlistedHostsRequest: HostsRequest = { prefix: ruleHostPrefix, limit: 10_000 };

/** An id that does not rotate has its writer's code in place of the hour. No real hour equals one of these. */
const writers = { rules: "0000-00-00T00", recorder: "0000-00-00T01", canary: "0000-00-00T02" } as const;
const suffixPattern = /\.hosts-\d{4}-\d\d-\d\dT\d\d-\d$/;
const baseLength = `${ruleHostPrefix}${writers.rules}-0`.length;
/** Series are spread over this many ids at a time, because the number of series per host is limited. */
const parts = 8;
const hourMs = 3_600_000;
const historyPeriodMs = 6 * hourMs;
/** Under high host churn, a broker switches early to extra history ids. This is the shortest time between switches. */
const extraPeriodMs = 600_000;
/** A broker's id is cut to this length, so that the result is a valid host id. */
const brokerLengthMax = { history: 100, canary: 64 } as const;

const hourOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, "2026-01-01T00".length);
const partOf = (key: string): number => murmur3(Buffer.from(key)).low % parts;
const baseIdsOf = (code: string): string[] =>
  Array.from({ length: parts }, (_, part) => `${ruleHostPrefix}${code}-${part}`);
const baseIds = { rules: baseIdsOf(writers.rules), recorder: baseIdsOf(writers.recorder) } as const;

/** Whether an id is that of an internal host, which is not watched. */
export function isInternalHost(hostId: string): boolean {
  return suffixPattern.test(hostId);
}

/** Whether an id is that of rules, the recorder or the canary. Its series describe other hosts, and host lists omit it. */
export function isUnlistedHost(hostId: string): boolean {
  return hostId.startsWith(ruleHostPrefix);
}

/** Returns the base id for the series with this key. It is the same on every broker. */
export function ruleHostId(writer: "rules" | "recorder", key: string): string {
  return baseIds[writer][partOf(key)]!;
}

/**
 * Returns the host id under which a base id of rules stores its series during one hour. Stores, including Redis, evict only
 * whole hosts, so rotating the id lets ended series leave memory. These ids sort after their base id, oldest first.
 *
 * @param begunMs - when the writer last rotated its ids before the end of an hour; each tenth of an hour has its own id
 */
export function hourlyRuleHostId(baseId: string, atMs: number, begunMs = 0): string {
  const startMs = Math.floor(atMs / hourMs) * hourMs;
  const tenth = Math.floor((10 * Math.max(0, Math.min(begunMs, atMs) - startMs)) / hourMs);
  return `${baseId}.hosts-${hourOf(startMs)}-${tenth}`;
}

/** Returns the base id of a base id or of an {@link hourlyRuleHostId}; undefined for the id of a real host. */
export function baseRuleHostId(hostId: string): string | undefined {
  return isUnlistedHost(hostId) ? hostId.slice(0, baseLength) : undefined;
}

/** Whether an id is an {@link hourlyRuleHostId} of an hour before that of `atMs`. */
export function isPastRuleHost(hostId: string, atMs: number): boolean {
  const baseId = baseRuleHostId(hostId);
  if (baseId === undefined || baseId === hostId || baseId.includes(writers.canary)) return false;
  return hostId < hourlyRuleHostId(baseId, atMs);
}

/** Returns an id for a broker's canary. The broker's own id is often that of an agent, which the samples would keep alive. */
export function canaryHostId(brokerId: string, probe: number): string {
  const name = `${brokerId.slice(0, brokerLengthMax.canary)}${probe === 0 ? "" : `.${probe}`}`;
  return `${ruleHostPrefix}${writers.canary}-0.${name}.hosts-${writers.canary}-0`;
}

/**
 * Returns a function for the id under which a broker stores a host's history when the broker's own id has too many series. The id changes every
 * six hours, so that the series of departed hosts end, leave memory, and expire with their data.
 *
 * @param begunMs - when the broker last switched to extra ids, which it uses for the rest of those six hours
 */
export function historyHostIds(brokerId: string, atMs: number, begunMs = 0): (host: string) => string {
  const startMs = Math.floor(atMs / historyPeriodMs) * historyPeriodMs;
  const extra = Math.floor((Math.min(begunMs, atMs) - startMs) / extraPeriodMs);
  const name = `${brokerId.slice(0, brokerLengthMax.history)}${extra > 0 ? `.x${extra}` : ""}`;
  const ids = Array.from({ length: parts }, (_, part) => `${name}.hosts-${hourOf(startMs)}-${part}`);
  return (host) => ids[partOf(host)]!;
}

/** Returns the ids under which a broker may have stored a host's history in a range of time. Its own id is first. */
export async function findHistoryHostIds(
  store: { hosts(request: HostsRequest): Promise<readonly HostEntry[]> },
  { brokerId, host, startMs, endMs }: { brokerId: string; host: string; startMs: number; endMs: number },
): Promise<string[]> {
  const ids = [brokerId];
  for (let period = Math.floor(startMs / historyPeriodMs); period * historyPeriodMs <= endMs; period++)
    ids.push(historyHostIds(brokerId, period * historyPeriodMs)(host));
  // Few brokers have extra ids, so listing them is cheaper than trying each possible one.
  const prefix = `${brokerId.slice(0, brokerLengthMax.history)}.x`;
  const limit = parts * Math.ceil((endMs - startMs) / extraPeriodMs);
  for (const { hostId } of await store.hosts({ prefix, seenSinceMs: startMs, limit }))
    if (isInternalHost(hostId) && hostId.endsWith(`-${partOf(host)}`)) ids.push(hostId);
  return ids;
}

/** Returns a page of hosts without the ids of rules. These are contiguous in the sort order, and could fill whole pages. */
export async function hostsWithoutRuleIds(
  store: { hosts(request: HostsRequest): Promise<readonly HostEntry[]> },
  request: HostsRequest,
): Promise<readonly HostEntry[]> {
  const page = await store.hosts(request);
  const count = page.findIndex(({ hostId }) => isUnlistedHost(hostId));
  if (count < 0) return page;
  // No id has a character above the tilde.
  const rest = await store.hosts({ ...request, after: `${ruleHostPrefix}~`, limit: request.limit - count });
  return [...page.slice(0, count), ...rest];
}
