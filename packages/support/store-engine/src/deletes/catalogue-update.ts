import { setImmediate as nextTurn } from "node:timers/promises";
import { blockMs, type Deletion, type Series, type SeriesSelector, seriesKey } from "@mon/store";
import {
  allTime,
  DeletionFilter,
  type HostArchive,
  type HostState,
  hostsOfDeletion,
  type LatestSample,
  lastSampleOf,
  readLastValues,
  selectSeriesInTurns,
  seriesWithDeletedLastValue,
} from "@mon/store/internal";
import type { Reads } from "../reads.ts";
import type { TrimDeps } from "../trim.ts";
import { type HostUpdate, updateHosts } from "./update-hosts.ts";

export interface CatalogueUpdateDeps extends TrimDeps {
  readonly reads: () => Reads;
  readonly stored: HostArchive;
}

/** The series of a host that need a new last value, and the values that were found so far. */
interface Wanted extends HostUpdate {
  readonly lastValues: LatestSample[];
}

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
  const filter = new DeletionFilter(deletion);
  const find = async (hosts: readonly HostState[]): Promise<HostUpdate[]> => {
    const all = hosts.map(
      (host): Wanted => ({
        host,
        series: seriesWithDeletedLastValue(host, filter),
        lastValues: [],
        change: affected.has(host.hostId) ? () => host.retired?.invalidateCount() : undefined,
      }),
    );
    const wanted = all.filter(({ series }) => series.length > 0);
    const { startMs, endMs } = deletion.range;
    const endsInRange = ({ host }: Wanted): boolean => host.lastSeenMs <= endMs;
    await addRecentValues(deps.reads(), deletion, wanted.filter(endsInRange));
    const isOpen = (one: Wanted): boolean =>
      one.lastValues.length < one.series.length && (startMs > allTime.startMs || !endsInRange(one));
    await addOtherValues(deps.reads(), deletion, wanted.filter(isOpen));
    return all;
  };
  await updateHosts(deps, hostIds, { find, removesHost: (...host) => filter.removesHost(...host) });
  return hostIds;
}

/**
 * Most series have no sample left, or one shortly before the deleted range, or a new one. One read finds these for all hosts that
 * have no sample after the range.
 */
async function addRecentValues(
  reads: Reads,
  { selectors, range: deleted }: Deletion,
  wanted: readonly Wanted[],
): Promise<void> {
  if (wanted.length === 0) return;
  const range = { ...deleted, startMs: Math.max(allTime.startMs, Math.floor(deleted.startMs) - blockMs) };
  const byHost = new Map(wanted.map((one) => [one.host.hostId, one]));
  const selector = { hostIds: [...byHost.keys()], range, withFlags: true, splitsHosts: true };
  const openKeys = new Map<Wanted, Set<string>>();
  for (const matchers of selectors) {
    for await (const hosts of reads.select({ ...selector, matchers })) {
      const all = hosts.flatMap(({ hostId, runs }) => runs.map((run) => ({ hostId, ...run })));
      for (const { hostId, flags, ...run } of all) {
        const one = byHost.get(hostId)!;
        if (!openKeys.has(one)) openKeys.set(one, new Set(one.series.map(seriesKey)));
        if (openKeys.get(one)!.delete(seriesKey(run.series)))
          one.lastValues.push(lastSampleOf({ ...run, flags: flags ?? new Uint32Array(run.values.length) }));
      }
    }
  }
}

/** Reads the remaining series host by host, and decodes no others. */
async function addOtherValues(
  reads: Reads,
  { selectors, range: deleted }: Deletion,
  wanted: readonly Wanted[],
): Promise<void> {
  if (wanted.length === 0) return;
  const hostIds = wanted.map(({ host }) => host.hostId);
  // One search for all hosts saves a read of each, where whole series are deleted.
  const withSamples = new Set<string>();
  for (const matchers of selectors)
    for await (const { hostId } of reads.series({ hostIds, matchers, range: allTime }))
      withSamples.add(hostId);
  const reader = { read: reads.columns.bind(reads) };
  for (const one of wanted.filter(({ host }) => withSamples.has(host.hostId))) {
    for (const sample of await readLastValues(reader, one.host.hostId, withoutValue(one), deleted))
      one.lastValues.push(sample);
  }
}

function withoutValue({ series, lastValues }: Wanted): readonly Series[] {
  if (lastValues.length === 0) return series;
  const found = new Set(lastValues.map(seriesKey));
  return series.filter((one) => !found.has(seriesKey(one)));
}
