import type { DeletionFilter, HostState, RetiredSeries } from "@mon/store/internal";
import { type HostUpdate, updateHosts } from "../deletes/update-hosts.ts";
import type { TrimDeps } from "../trim.ts";
import { type RetiredSearchDeps, searchRetired } from "./retired-search.ts";

export type RecountDeps = TrimDeps & RetiredSearchDeps;

/** What a recount has found to be gone. */
export interface Removed {
  hosts: number;
  series: number;
}

/** A count of one host that is under way. */
interface Count {
  readonly host: HostState;
  readonly retired: RetiredSeries;
  readonly version: number;
  /** Whether a retired series may have the host's newest sample, so that their last values have to be read. */
  readonly needsNewest: boolean;
  series: number;
  oldestMs: number;
  newestMs: number;
}

/** Evicted hosts are loaded and counted together until they have this many series in the catalogue. */
const seriesPerPage = 65_536;

/**
 * Counts the retired series of the hosts whose count is not exact, from the indexes of all their segments. Writes and flushes
 * continue meanwhile. A host whose retired series change during the count stays as it is, for the next call.
 *
 * @param filter - decides whether a host that has no series left is removed
 */
export async function recount(
  deps: RecountDeps,
  hostIds: Iterable<string>,
  filter: Pick<DeletionFilter, "removesHost">,
): Promise<Removed> {
  const { catalogue, cache, exclusively } = deps;
  const removed = { hosts: 0, series: 0 };
  const left = [...hostIds].filter((hostId) => catalogue.retired.get(hostId)?.isExact === false);
  for (let begin = 0, end = 0; begin < left.length; begin = end) {
    for (let series = 0; end < left.length && series < seriesPerPage; end++)
      series += catalogue.evicted.get(left[end]!)?.series ?? 0;
    const page = left.slice(begin, end);
    const evicted = page.filter((hostId) => catalogue.evicted.has(hostId));
    await cache.load(evicted);
    await apply(deps, await count(deps, page), filter, removed);
    await exclusively(async () => cache.evictUnused(evicted));
  }
  return removed;
}

async function count(deps: RecountDeps, hostIds: readonly string[]): Promise<Map<string, Count>> {
  const { catalogue, signal } = deps;
  const counts = new Map<string, Count>();
  for (const host of catalogue.hostsOf(hostIds)) {
    if (host?.retired === undefined) continue;
    const { hostId, retired, lastSeenMs } = host;
    const { version, untilMs } = retired;
    const needsNewest = lastSeenMs <= untilMs;
    counts.set(hostId, { host, retired, version, needsNewest, series: 0, oldestMs: untilMs, newestMs: 0 });
  }
  for await (const batch of searchRetired(deps, { hostIds: counts.keys(), signal })) {
    const own = counts.get(batch.hostId)!;
    const { host, retired } = own;
    // An unchecked series is counted here too, because its check will subtract it.
    const candidates = batch.all.filter(({ series }) => {
      const number = catalogue.table.find(series);
      return !host.series.hasNumber(number) || retired.unchecked.has(number);
    });
    const lastTimesMs = own.needsNewest
      ? (await batch.lastValues(candidates)).map(({ timestampMs }) => timestampMs)
      : (await batch.confirm(candidates)).map(({ lastMsMin }) => lastMsMin);
    own.series += lastTimesMs.length;
    own.oldestMs = Math.min(own.oldestMs, ...lastTimesMs);
    own.newestMs = Math.max(own.newestMs, ...lastTimesMs);
  }
  return counts;
}

async function apply(
  deps: RecountDeps,
  counts: ReadonlyMap<string, Count>,
  filter: Pick<DeletionFilter, "removesHost">,
  removed: Removed,
): Promise<void> {
  const isCurrent = ({ host, retired, version }: Count): boolean =>
    !host.isForgotten && host.retired === retired && retired.version === version;
  const updateOf = (own: Count): HostUpdate => {
    const { host, retired, needsNewest, series, oldestMs, newestMs } = own;
    const change = (): void => {
      if (!isCurrent(own)) return;
      removed.series += Math.max(0, retired.count - series);
      retired.count = series;
      retired.oldestMs = oldestMs;
      retired.isExact = true;
      if (needsNewest) host.lastSeenMs = Math.max(host.newestMs, newestMs);
    };
    return { host, series: [], lastValues: [], change };
  };
  const removedHosts = await updateHosts(deps, counts.keys(), {
    find: (hosts) =>
      hosts
        .map(({ hostId }) => counts.get(hostId)!)
        .filter(isCurrent)
        .map(updateOf),
    removesHost: (...host) => filter.removesHost(...host),
  });
  removed.hosts += removedHosts;
}
