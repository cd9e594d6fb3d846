import type { HostEntry, HostsRequest } from "./store.ts";

/** Begins the host ids under which brokers store what alert rules give. These are no hosts, and lists of hosts leave them out. */
export const ruleHostPrefix = "mon-rules.hosts-";

const hourMs = 3_600_000;
const baseLength = `${ruleHostPrefix}0000-00-00T00-0`.length;

/**
 * The id that continues a base id of rules during one hour. Series that come and go with hosts are stored under these, so that
 * those that have ended leave memory with their id: every store, Redis included, evicts whole hosts only. In the order of ids they follow their base id, the oldest first.
 *
 * @param begunMs - when the writer last changed to new ids before the hour was over; each tenth of an hour has its own
 */
export function hourlyRuleHostId(baseId: string, atMs: number, begunMs = 0): string {
  const startMs = Math.floor(atMs / hourMs) * hourMs;
  const hour = new Date(startMs).toISOString().slice(0, "2026-01-01T00".length);
  const tenth = Math.floor((10 * Math.max(0, Math.min(begunMs, atMs) - startMs)) / hourMs);
  return `${baseId}.hosts-${hour}-${tenth}`;
}

/** The base id that an id of {@link hourlyRuleHostId} continues, or is; undefined for the id of a host. */
export function baseRuleHostId(hostId: string): string | undefined {
  return hostId.startsWith(ruleHostPrefix) ? hostId.slice(0, baseLength) : undefined;
}

/** A page of hosts without the ids of rules, which would else fill whole pages: they all follow each other. */
export async function hostsWithoutRuleIds(
  store: { hosts(request: HostsRequest): Promise<readonly HostEntry[]> },
  request: HostsRequest,
): Promise<readonly HostEntry[]> {
  const page = await store.hosts(request);
  const count = page.findIndex(({ hostId }) => hostId.startsWith(ruleHostPrefix));
  if (count < 0) return page;
  // No id has a character above the tilde.
  const rest = await store.hosts({ ...request, after: `${ruleHostPrefix}~`, limit: request.limit - count });
  return [...page.slice(0, count), ...rest];
}
