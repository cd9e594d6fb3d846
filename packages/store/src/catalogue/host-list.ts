import type { HostEntry, HostsRequest } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import type { HostArchive } from "./host-archive.ts";
import { firstAfter, firstFrom, merged } from "./ordered-ids.ts";

/**
 * Returns a page of a catalogue's hosts, sorted by id. O(log hosts + page), plus O(hosts) once after hosts were added. Evicted
 * hosts have empty metadata here; {@link listHostsWhole} loads it.
 *
 * @param skipped - hosts in memory to leave out
 */
export function listHosts(
  catalogue: Catalogue,
  { prefix = "", after, limit, seenSinceMs }: HostsRequest,
  skipped?: ReadonlySet<string>,
): HostEntry[] {
  if (!Number.isInteger(limit) || limit < 1)
    throw new RangeError(`expected a limit of at least 1, got ${limit}`);
  const pageOf = (ids: readonly string[], isWanted?: (hostId: string) => boolean): readonly string[] => {
    const begin = after !== undefined && after >= prefix ? firstAfter(ids, after) : firstFrom(ids, prefix);
    const page: string[] = [];
    for (let i = begin; i < ids.length && page.length < limit && ids[i]!.startsWith(prefix); i++)
      if (isWanted?.(ids[i]!) ?? true) page.push(ids[i]!);
    return page;
  };
  // Hosts that stopped reporting can far outnumber the active ones.
  const since =
    seenSinceMs === undefined ? undefined : { startMs: seenSinceMs, endMs: Number.MAX_SAFE_INTEGER };
  const isRecent = since && ((hostId: string): boolean => catalogue.evicted.isWithin(hostId, since));
  const inMemory = pageOf(catalogue.hostIds(), skipped && ((hostId) => !skipped.has(hostId)));
  const evicted = since === undefined ? catalogue.evicted.ids() : catalogue.evicted.candidates(since);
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

/** As {@link listHosts}, but also loads the metadata of evicted hosts. */
export async function listHostsWhole(
  catalogue: Catalogue,
  request: HostsRequest,
  archive: HostArchive,
  skipped?: ReadonlySet<string>,
): Promise<HostEntry[]> {
  const page = listHosts(catalogue, request, skipped);
  const evicted = page.flatMap(({ hostId }) => (catalogue.evicted.has(hostId) ? [hostId] : []));
  if (evicted.length === 0) return page;
  const metadata = await archive.metadataOf(evicted);
  return page.map((entry) => ({ ...entry, metadata: metadata.get(entry.hostId) ?? entry.metadata }));
}
