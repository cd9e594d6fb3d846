import { nextQueryTurn } from "@mon/base/node";
import { type RingState, ringOf } from "@mon/cluster";
import type { HostLister } from "@mon/store/internal";

const hostsPerPage = 10_000;

/**
 * Counts the series of the hosts that a ring assigns to a broker. Its store also lists the hosts whose samples it has handed to their
 * owners, after an outage or a change of the ring. O(hosts).
 *
 * @param state - without it, or if hosts move on with time, all hosts count
 */
export async function countOwnedSeries(
  store: HostLister,
  nodeId: string,
  state: RingState | undefined,
): Promise<number> {
  const ring = state?.parameters.shardByHost && state.members.length > 0 ? ringOf(state) : undefined;
  let count = 0;
  for (let cursor = {}; ; await nextQueryTurn()) {
    const page = await store.hosts({ ...cursor, limit: hostsPerPage });
    for (const { hostId, series } of page)
      if (ring === undefined || ring.ownersOf(hostId, 0).includes(nodeId)) count += series;
    if (page.length < hostsPerPage) return count;
    cursor = { after: page.at(-1)!.hostId };
  }
}
