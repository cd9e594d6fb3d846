import { allTime, type Deletion, type MetricStore } from "@mon/store";
import { DeletionFilter, hostsOfDeletion } from "@mon/store/driver";
import { isHostId } from "../keys/key-space.ts";

/** The hosts that are deleted from at the same time. Each holds one segment in memory. */
const hostsAtOnce = 8;

/** Runs a delete for each host that it may affect. After a failure it starts no more hosts, and waits for the running ones. */
export async function deleteByHost(
  store: Pick<MetricStore, "series">,
  given: Deletion,
  deleteOfHost: (hostId: string, filter: DeletionFilter) => Promise<void>,
): Promise<void> {
  const startMs = Math.max(Math.ceil(given.range.startMs), allTime.startMs);
  const endMs = Math.min(Math.floor(given.range.endMs), allTime.endMs);
  const filter = new DeletionFilter({ ...given, range: { startMs, endMs } });
  if (!(startMs <= endMs)) return;
  const hostIds = (await hostsOfDeletion(store, given)).filter(isHostId);
  for (let begin = 0; begin < hostIds.length; begin += hostsAtOnce) {
    const deletes = hostIds.slice(begin, begin + hostsAtOnce).map((hostId) => deleteOfHost(hostId, filter));
    await Promise.allSettled(deletes);
    await Promise.all(deletes);
  }
}
