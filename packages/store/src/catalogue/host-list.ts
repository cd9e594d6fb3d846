import type { HostEntry, HostsRequest } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import type { HostArchive } from "./host-archive.ts";
import { firstAfter, firstFrom, merged } from "./ordered-ids.ts";
import { itemsOf } from "./postings.ts";

/**
 * Returns a page of a catalogue's hosts, sorted by id. O(log hosts + page), plus O(hosts) once after hosts were added. Evicted
 * hosts have empty metadata here; {@link listMatchingHosts} loads it.
 */
export function listHosts(catalogue: Catalogue, request: HostsRequest): HostEntry[] {
  return pageOfHosts(catalogue, request, catalogue.hostIds());
}

/** @param ids - the hosts in memory that may be listed, sorted */
function pageOfHosts(
  catalogue: Catalogue,
  { prefix = "", after, limit, seenSinceMs }: HostsRequest,
  ids: readonly string[],
): HostEntry[] {
  if (!Number.isInteger(limit) || limit < 1)
    throw new RangeError(`expected a limit of at least 1, got ${limit}`);
  const pageOf = (all: readonly string[], isWanted?: (hostId: string) => boolean): readonly string[] => {
    const begin = after !== undefined && after >= prefix ? firstAfter(all, after) : firstFrom(all, prefix);
    const page: string[] = [];
    for (let i = begin; i < all.length && page.length < limit && all[i]!.startsWith(prefix); i++)
      if (isWanted?.(all[i]!) ?? true) page.push(all[i]!);
    return page;
  };
  // Hosts that stopped reporting can far outnumber the active ones.
  const since =
    seenSinceMs === undefined ? undefined : { startMs: seenSinceMs, endMs: Number.MAX_SAFE_INTEGER };
  const isRecent = since && ((hostId: string): boolean => catalogue.evicted.isWithin(hostId, since));
  const inMemory = pageOf(ids);
  // Rules list their own few ids at each evaluation, which must not sort all hosts of a fleet that changes.
  const evicted =
    since === undefined || prefix !== ""
      ? catalogue.evicted.idsIncluding(prefix)
      : catalogue.evicted.candidates(since);
  const page = merged(inMemory, pageOf(evicted, isRecent)).slice(0, limit);
  return page.map((hostId) => {
    const host = catalogue.host(hostId);
    const retired = catalogue.retired.get(hostId)?.count ?? 0;
    if (host === undefined) {
      const { lastSeenMs, series } = catalogue.evicted.get(hostId)!;
      return { hostId, lastSeenMs, series: series + retired, metadata: {} };
    }
    return {
      hostId,
      lastSeenMs: host.lastSeenMs,
      series: host.series.size + retired,
      metadata: host.metadata,
    };
  });
}

/**
 * As {@link listHosts}, but also loads the metadata of evicted hosts, and leaves out most hosts in memory that lack a series for the
 * request's matchers.
 */
export async function listMatchingHosts(
  catalogue: Catalogue,
  request: HostsRequest,
  archive: HostArchive,
): Promise<HostEntry[]> {
  const ids = candidatesOf(catalogue, request);
  return await withMetadata(catalogue, pageOfHosts(catalogue, request, ids), archive);
}

/** Longer postings take more time to look through than they can save. */
const postingsMax = 65_536;

/** Hosts with fewer series than this on average are cheap to look at. */
const smallHostSeries = 16;

/** Returns the sorted ids of the hosts in memory that have the rarest of the values that some matchers require, or retired series. */
function candidatesOf(catalogue: Catalogue, { matchers = [], prefix = "" }: HostsRequest): readonly string[] {
  const { table } = catalogue;
  let rarest: Int32Array | undefined;
  for (const { label, type, value } of matchers) {
    if (type !== "=" || value === "" || label === "__host__") continue;
    const entry = label === "__name__" ? table.index.name(value) : table.index.label({ name: label, value });
    const numbers = entry?.series === undefined ? new Int32Array(0) : itemsOf(entry.series);
    if (numbers.length <= (rarest?.length ?? postingsMax)) rarest = numbers;
  }
  if (rarest === undefined) return catalogue.hostIdsIncluding(prefix);
  // Where each series is likely to have its own host, counting the hosts would only confirm that most are candidates.
  if (
    2 * rarest.length > catalogue.hostsInMemory &&
    catalogue.seriesInMemory < smallHostSeries * catalogue.hostsInMemory
  )
    return catalogue.hostIdsIncluding(prefix);
  const hosts = table.hostsOfAny(rarest);
  if (2 * hosts.size > catalogue.hostsInMemory) return catalogue.hostIdsIncluding(prefix);
  const ids = new Set(Array.from(hosts, (number) => catalogue.hostAt(number).hostId));
  for (const hostId of catalogue.retired.keys()) if (catalogue.host(hostId) !== undefined) ids.add(hostId);
  return [...ids].sort();
}

async function withMetadata(
  catalogue: Catalogue,
  page: HostEntry[],
  archive: HostArchive,
): Promise<HostEntry[]> {
  const evicted = page.flatMap(({ hostId }) => (catalogue.evicted.has(hostId) ? [hostId] : []));
  if (evicted.length === 0) return page;
  const metadata = await archive.metadataOf(evicted);
  return page.map((entry) => ({ ...entry, metadata: metadata.get(entry.hostId) ?? entry.metadata }));
}
