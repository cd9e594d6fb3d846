import type { HostEntry, HostsRequest } from "./store.ts";

/** The prefix of the host ids under which brokers store the results of alert rules. Host lists omit these pseudo-hosts. */
export const ruleHostPrefix = "mon-rules.hosts-";

const hourMs = 3_600_000;
const baseLength = `${ruleHostPrefix}0000-00-00T00-0`.length;

/**
 * Returns the host id under which a base id of rules stores its series during one hour. Stores, including Redis, evict only
 * whole hosts, so rotating the id lets ended series leave memory. These ids sort after their base id, oldest first.
 *
 * @param begunMs - when the writer last rotated its ids before the end of an hour; each tenth of an hour has its own id
 */
export function hourlyRuleHostId(baseId: string, atMs: number, begunMs = 0): string {
  const startMs = Math.floor(atMs / hourMs) * hourMs;
  const hour = new Date(startMs).toISOString().slice(0, "2026-01-01T00".length);
  const tenth = Math.floor((10 * Math.max(0, Math.min(begunMs, atMs) - startMs)) / hourMs);
  return `${baseId}.hosts-${hour}-${tenth}`;
}

/** Returns the base id of a base id or of an {@link hourlyRuleHostId}; undefined for the id of a real host. */
export function baseRuleHostId(hostId: string): string | undefined {
  return hostId.startsWith(ruleHostPrefix) ? hostId.slice(0, baseLength) : undefined;
}

/** Returns a page of hosts without the ids of rules. These are contiguous in the sort order, and could fill whole pages. */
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
