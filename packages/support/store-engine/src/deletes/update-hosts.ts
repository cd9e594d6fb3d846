import type { Series } from "@mon/store";
import type { Catalogue, DeletionFilter, HostState, LatestSample } from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import { hostKey, space } from "../database/key.ts";
import { catalogueKey, encodeHostState } from "../hosts/host-record.ts";
import type { TrimDeps } from "../trim.ts";

/** New last values for some series of a host. A series that gets none is removed. */
export interface HostUpdate {
  readonly host: HostState;
  readonly series: readonly Series[];
  readonly lastValues: readonly LatestSample[];
  /** Makes further changes to the host, just before the update is applied and saved. */
  readonly change?: (() => void) | undefined;
}

export interface HostUpdater extends Pick<DeletionFilter, "removesHost"> {
  /** Computes the updates of hosts that are in memory, and changes nothing. It is called again for hosts that are written to meanwhile. */
  find(hosts: readonly HostState[]): Promise<readonly HostUpdate[]> | readonly HostUpdate[];
}

/** The size of a page. Its updates are applied in one turn of the event loop, and saved in one batch. */
const pageMax = { hosts: 512, series: 16_384 } as const;

/**
 * Updates hosts in the catalogue and on disk, page by page. A write waits only if it has a host of the current page, and only while
 * the updates of hosts that have changed are computed again.
 *
 * @returns the number of hosts that were removed, because they had no series left
 */
export async function updateHosts(
  deps: TrimDeps,
  hostIds: Iterable<string>,
  updater: HostUpdater,
): Promise<number> {
  const { catalogue, cache, exclusively, signal } = deps;
  let removed = 0;
  for (const page of pagesOf(catalogue, hostIds)) {
    await exclusively(async () => {
      signal.throwIfAborted();
      const evicted = page.filter((hostId) => catalogue.evicted.has(hostId));
      await cache.load(evicted);
      removed += await updatePage(deps, page, updater);
      cache.evictUnused(evicted);
    });
  }
  return removed;
}

/** Divides hosts into pages that can be changed in one turn of the event loop. */
export function* pagesOf(catalogue: Catalogue, hostIds: Iterable<string>): Generator<string[]> {
  let page: string[] = [];
  let series = 0;
  for (const hostId of hostIds) {
    page.push(hostId);
    series += catalogue.host(hostId)?.series.size ?? catalogue.evicted.get(hostId)?.series ?? 0;
    if (page.length < pageMax.hosts && series < pageMax.series) continue;
    yield page;
    [page, series] = [[], 0];
  }
  if (page.length > 0) yield page;
}

async function updatePage(deps: TrimDeps, page: readonly string[], updater: HostUpdater): Promise<number> {
  const { catalogue, hosts, journal, batches, writer } = deps;
  const find = async (hostIds: readonly string[]): Promise<readonly HostUpdate[]> => {
    // The catalogue is ahead of reads while a write is not durable.
    await journal.sync();
    return await updater.find([...catalogue.hostsOf(hostIds)].filter((host) => host !== undefined));
  };
  const changes = page.map((hostId) => hosts.get(hostId)?.changes);
  let updates = await find(page);
  const changed = new Set(page.filter((hostId, i) => hosts.get(hostId)?.changes !== changes[i]));
  let removed = 0;
  let committed: Promise<void> | undefined;
  const resume = writer.pause(new Set(page));
  try {
    if (changed.size > 0)
      updates = updates.filter(({ host }) => !changed.has(host.hostId)).concat(await find([...changed]));
    if (updates.length > 0) {
      committed = batches.append((batch) => {
        removed = apply(deps, batch, updates, updater);
      });
    }
  } finally {
    resume();
  }
  await committed;
  return removed;
}

/** @returns the number of removed hosts */
function apply(
  { catalogue, hosts }: TrimDeps,
  batch: Batch,
  updates: readonly HostUpdate[],
  updater: HostUpdater,
): number {
  for (const { change } of updates) change?.();
  for (const [hostId, keys] of catalogue.replaceLastValues(updates))
    for (const key of keys) batch.delete(catalogueKey(hostId, key));
  const removed: string[] = [];
  for (const { host, series } of updates) {
    const { hostId } = host;
    // Only a count shows whether a retired series now has the host's newest sample.
    if (series.length > 0 && host.lastSeenMs > host.newestMs) host.retired?.invalidateCount();
    if (host.isEmpty && updater.removesHost(hostId, host.metadata)) removed.push(hostId);
    else if (series.length > 0 || host.retired !== undefined)
      batch.put(hostKey(space.latest, hostId), encodeHostState(host));
  }
  if (removed.length > 0) catalogue.forget(removed);
  for (const hostId of removed) {
    for (const first of [space.latest, space.metadata, space.described]) batch.delete(hostKey(first, hostId));
    hosts.delete(hostId);
  }
  return removed.length;
}
