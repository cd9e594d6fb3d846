/** Begins the host ids under which brokers store what alert rules give. These are no hosts, and lists of hosts leave them out. */
export const ruleHostPrefix = "mon-rules.hosts-";

const hourMs = 3_600_000;
const lastingLength = `${ruleHostPrefix}0000-00-00T00-0`.length;

/**
 * The id that continues a lasting id of rules during one hour. Series that come and go with hosts are stored under these, so that
 * those that have ended leave memory with their id. In the order of ids they follow their lasting id, the oldest first.
 */
export function hourlyRuleHostId(lastingId: string, atMs: number): string {
  const hour = new Date(Math.floor(atMs / hourMs) * hourMs).toISOString().slice(0, "2026-01-01T00".length);
  return `${lastingId}.hosts-${hour}-0`;
}

/** The lasting id that an id of {@link hourlyRuleHostId} continues, or is; undefined for the id of a host. */
export function lastingRuleHostId(hostId: string): string | undefined {
  return hostId.startsWith(ruleHostPrefix) ? hostId.slice(0, lastingLength) : undefined;
}
