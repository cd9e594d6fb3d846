import { setImmediate as nextTurn } from "node:timers/promises";
import type { Deletion, Series, SeriesSelector } from "@mon/store";
import {
  allTime,
  DeletionFilter,
  type HostArchive,
  type HostState,
  hostsOfDeletion,
  type LatestSample,
  readLastValues,
  selectSeriesInTurns,
  seriesWithDeletedLastValue,
} from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import { hostKey, space } from "../database/key.ts";
import { catalogueKey, encodeHostState } from "../hosts/host-record.ts";
import type { Reads } from "../reads.ts";
import type { TrimDeps } from "../trim.ts";

export interface CatalogueUpdateDeps extends TrimDeps {
  readonly reads: () => Reads;
  readonly stored: HostArchive;
}

/** The hosts that are updated in one batch. Writers wait for it. */
const hostsPerStep = 64;

/**
 * Updates the series whose last value was deleted: each gets its newest remaining sample, or is removed if it has none. The
 * update depends only on what reads return, so it is idempotent.
 *
 * @param withRetired - the hosts whose retired series may be affected; their count is invalidated
 * @returns the hosts that may have changed
 */
export async function updateCatalogue(
  deps: CatalogueUpdateDeps,
  deletion: Deletion,
  withRetired: readonly string[],
): Promise<readonly string[]> {
  const { catalogue, stored } = deps;
  const inCatalogue = {
    series: (selector: SeriesSelector) => selectSeriesInTurns(catalogue, selector, nextTurn, stored),
  };
  const affected = new Set(withRetired);
  const hostIds = [...new Set([...(await hostsOfDeletion(inCatalogue, deletion)), ...withRetired])].sort();
  await withLoadedHosts(deps, hostIds, (page) => updateHosts(deps, page, deletion, affected));
  return hostIds;
}

/** Calls `update` for one page of hosts after another, while these are in memory and writers are paused. */
export async function withLoadedHosts(
  deps: TrimDeps,
  hostIds: readonly string[],
  update: (page: readonly string[]) => Promise<void>,
): Promise<void> {
  const { cache, writer, journal, exclusively, signal } = deps;
  for (let begin = 0; begin < hostIds.length; begin += hostsPerStep) {
    const page = hostIds.slice(begin, begin + hostsPerStep);
    await exclusively(async () => {
      signal.throwIfAborted();
      const evicted = page.filter((hostId) => deps.catalogue.evicted.has(hostId));
      await cache.load(page);
      // The catalogue is ahead of reads while a write is not durable.
      const resume = writer.pause();
      try {
        await journal.sync();
        await update(page);
      } finally {
        resume();
      }
      cache.evictUnused(evicted);
    });
  }
}

async function updateHosts(
  deps: CatalogueUpdateDeps,
  hostIds: readonly string[],
  deletion: Deletion,
  withRetired: ReadonlySet<string>,
): Promise<void> {
  const { catalogue, batches } = deps;
  const filter = new DeletionFilter(deletion);
  const reads = deps.reads();
  // One search for all hosts saves a read of each, where whole series are deleted.
  const withSamples = new Set<string>();
  for (const matchers of deletion.selectors)
    for await (const { hostId } of reads.series({ hostIds, matchers, range: allTime }))
      withSamples.add(hostId);
  const updates: HostUpdate[] = [];
  for (const host of catalogue.hostsOf(hostIds)) {
    if (host === undefined) continue;
    const series = seriesWithDeletedLastValue(host, filter);
    const lastValues = withSamples.has(host.hostId)
      ? await readLastValues(
          { read: (request) => reads.columns(request) },
          host.hostId,
          series,
          deletion.range,
        )
      : [];
    if (withRetired.has(host.hostId)) host.retired?.invalidateCount();
    updates.push({ host, series, lastValues });
    await nextTurn();
  }
  await batches.append((batch) => {
    for (const update of updates) applyUpdate(deps, batch, update, filter);
  });
}

export interface HostUpdate {
  readonly host: HostState;
  readonly series: readonly Series[];
  readonly lastValues: readonly LatestSample[];
}

/** Replaces the last values of series, and removes the series that get none. */
export function applyUpdate(
  { catalogue, hosts }: TrimDeps,
  batch: Batch,
  { host, series, lastValues }: HostUpdate,
  filter: Pick<DeletionFilter, "removesHost">,
): void {
  const { hostId } = host;
  for (const key of catalogue.replaceLastValues(host, series, lastValues))
    batch.delete(catalogueKey(hostId, key));
  // Only a count shows whether a retired series now has the host's newest sample.
  if (series.length > 0 && host.lastSeenMs > host.newestMs) host.retired?.invalidateCount();
  if (host.isEmpty && filter.removesHost(hostId, host.metadata)) {
    for (const first of [space.latest, space.metadata, space.described]) batch.delete(hostKey(first, hostId));
    catalogue.forget([hostId]);
    hosts.delete(hostId);
  } else if (series.length > 0 || host.retired !== undefined)
    batch.put(hostKey(space.latest, hostId), encodeHostState(host));
}
