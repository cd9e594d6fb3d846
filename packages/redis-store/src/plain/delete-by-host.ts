import type { Deletion } from "@mon/store";
import {
  allTime,
  DeletionFilter,
  hostsOfDeletion,
  type PartitionLister,
  type SeriesLister,
} from "@mon/store/internal";
import { isHostId } from "../keys/key-space.ts";
import type { TrimCutoff } from "./trim-cutoff.ts";

/** The hosts that are deleted from at the same time. Each holds one segment in memory. */
const hostsAtOnce = 8;

/** Runs a delete for each host that it may affect. After a failure it starts no more hosts, and waits for the running ones. */
export async function deleteByHost(
  store: SeriesLister & PartitionLister,
  cutoff: TrimCutoff,
  given: Deletion,
  deleteOfHost: (hostId: string, filter: DeletionFilter) => Promise<void>,
): Promise<void> {
  const startMs = Math.max(Math.ceil(given.range.startMs), allTime.startMs);
  const endMs = Math.min(Math.floor(given.range.endMs), allTime.endMs);
  const filter = new DeletionFilter({ ...given, range: { startMs, endMs } });
  if (!(startMs <= endMs)) return;
  const listed = new Set((await hostsOfDeletion(store, given)).filter(isHostId));
  await forEachHost([...listed], (hostId) => deleteOfHost(hostId, filter));

  const trimmed = { startMs, endMs: Math.min(endMs, (await cutoff.read()) - 1) };
  if (trimmed.startMs > trimmed.endMs) return;
  const unlisted = new Set<string>();
  for await (const { hostId, blockStartMs } of store.partitions())
    if (blockStartMs <= trimmed.endMs && !listed.has(hostId)) unlisted.add(hostId);
  const beforeCutoff = new DeletionFilter({ ...given, range: trimmed });
  await forEachHost([...unlisted], (hostId) => deleteOfHost(hostId, beforeCutoff));
}

async function forEachHost(
  hostIds: readonly string[],
  run: (hostId: string) => Promise<void>,
): Promise<void> {
  for (let begin = 0; begin < hostIds.length; begin += hostsAtOnce) {
    const deletes = hostIds.slice(begin, begin + hostsAtOnce).map(run);
    await Promise.allSettled(deletes);
    await Promise.all(deletes);
  }
}
