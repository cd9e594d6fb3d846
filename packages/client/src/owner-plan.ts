/**
 * A connection must carry at least this many hosts. A broker learns that a host is scraped, and how far its agent has got, from the
 * other hosts of the same stream. It would declare a lone host down when its agent stops.
 */
export const streamHostsMin = 8;

/** The most owners to which a client connects. */
const ownersMax = 100;

/**
 * Returns the owners that get a connection of their own. All other hosts stay on the main connection. That one keeps enough of them too,
 * also because only its reports show promptly that its broker has fallen silent.
 *
 * @param owners - the owner's address for each host; undefined if it is unknown
 * @param main - the broker of the main connection
 */
export function directOwners(owners: Iterable<string | undefined>, main: string): Set<string> {
  const counts = new Map<string, number>();
  let onMain = 0;
  for (const owner of owners) {
    if (owner === undefined || owner === main) onMain++;
    else counts.set(owner, (counts.get(owner) ?? 0) + 1);
  }
  const direct = new Set<string>();
  for (const [owner, hosts] of [...counts].sort((a, b) => a[1] - b[1])) {
    if (hosts < streamHostsMin || onMain < streamHostsMin || direct.size === ownersMax) onMain += hosts;
    else direct.add(owner);
  }
  return direct;
}
