import { blockMs, type ColumnSlice, type ReadRequest, type SeriesColumn, type TimeRange } from "@mon/store";
import { sliceSamplesMax } from "@mon/store/internal";
import { HostBuckets } from "../keys/host-buckets.ts";
import { readCachedIndex } from "./cached-listing.ts";
import { fetchChunks } from "./chunk-reader.ts";
import { cutColumns } from "./cut-columns.ts";
import { FragmentReuse } from "./decoded-fragments.ts";
import { HostLink } from "./host-link.ts";
import { type Listing, listUnpacked, listWindow, readIndex } from "./host-listing.ts";
import { listPacked, packedIn } from "./packed-list.ts";
import { fetchPages } from "./page-reader.ts";
import type { UsableCaches } from "./read-caches.ts";
import { ReplicaView } from "./replica-view.ts";
import { fetchExcerpts } from "./segment-reader.ts";
import { type DecodedSlice, type FetchedSlice, SliceDecoder } from "./slice-decoder.ts";
import { type SlicePlan, slicesOf, windowsOf } from "./slices.ts";
import { stableRead } from "./stable-read.ts";
import type { BucketDeps } from "./stored-fragments.ts";
import { fetchUnpacked } from "./unpacked-reader.ts";
import { MatchingSeries, type WantedSeries } from "./wanted-series.ts";

/** The read of one host. */
interface HostRead {
  readonly link: HostLink;
  readonly wanted: WantedSeries;
  readonly decoder: SliceDecoder;
  /** The caches that the read may use and fill. */
  readonly caches?: UsableCaches;
}

/** The largest absolute timestamp that a `Date` can hold, in milliseconds. */
const timeMsMax = 8.64e15;

/** Reads the series of one host that `request.wants` accepts, in slices of limited size. */
export async function* readHost(deps: BucketDeps, request: ReadRequest): AsyncGenerator<ColumnSlice> {
  const { hostId, wants = () => true, signal } = request;
  const link = new HostLink(deps, hostId, signal);
  const wanted = new MatchingSeries(wants);
  const decoder = new SliceDecoder(signal);
  for await (const slice of readSlices({ link, wanted, decoder }, request)) {
    let { conflicts, missing } = slice;
    for (const part of cutColumns(columnsOf(slice), slice, sliceSamplesMax)) {
      signal?.throwIfAborted();
      yield { ...part, conflicts, missing };
      conflicts = 0;
      missing = [];
    }
    if (missing.length > 0)
      yield { startMs: slice.startMs, endMs: slice.endMs, columns: [], conflicts: 0, missing };
  }
}

/** Copies a slice into columns that share no memory with each other, or with later slices. */
export function columnsOf({ runs }: DecodedSlice): SeriesColumn[] {
  return runs.map(({ series, timestampsMs, values, flags }) => ({
    series,
    timestampsMs: timestampsMs.slice(),
    values: values.slice(),
    flags: flags?.slice() ?? new Uint32Array(values.length),
  }));
}

/**
 * Reads the wanted series of one host in the order in which packing moves data: the index, then fragments, then segments and
 * chunks (R15). If a listed fragment is gone when it is fetched, it has been packed, and the segments are listed again. If a
 * segment or chunk is gone, it has been merged with others, and that part of the range is read again.
 */
export async function* readSlices(read: HostRead, asked: TimeRange): AsyncGenerator<DecodedSlice> {
  const { link, wanted, decoder } = read;
  const startMs = Math.max(Math.ceil(asked.startMs), -timeMsMax);
  const endMs = Math.min(Math.floor(asked.endMs), timeMsMax);
  if (!(startMs <= endMs)) return;
  const host = new HostBuckets(link.hostId, 1);
  const incarnation = link.servers.incarnation(link.slot, "read");
  // A read that falls back from a replica to the primary does not learn whether its commands were reordered.
  const listings = link.servers instanceof ReplicaView ? undefined : read.caches?.listings;
  const index = await (listings
    ? readCachedIndex(link, host, { startMs, endMs }, listings)
    : readIndex(link, host, { startMs, endMs }));
  for (const window of windowsOf(index.buckets, host)) {
    const { blocks } = window;
    const range = {
      startMs: Math.max(startMs, blocks[0]!),
      endMs: Math.min(endMs, blocks.at(-1)! + blockMs - 1),
    };
    const listing = index.listing ?? (await listUnpacked(link, host, index, window, range));
    const fragments = listing.fragments.filter(
      ({ timestampMs, seriesListId }) =>
        timestampMs >= range.startMs &&
        timestampMs <= range.endMs &&
        (seriesListId === undefined || wanted.picksOf(seriesListId)?.picks.length !== 0),
    );
    for (const slice of slicesOf(fragments, blocks, range)) {
      let own: Listing | undefined = { fragments: slice.fragments, packed: listing.packed };
      const fetch = async (hasLinkChanged: boolean): Promise<FetchedSlice | undefined> => {
        const current = own === undefined || hasLinkChanged ? await listWindow(link, window, slice) : own;
        own = undefined;
        return await fetchSlice(read, slice, current);
      };
      const fetched = await stableRead(link.servers, link.slot, fetch, incarnation);
      yield await decoder.decode(slice, fetched, wanted);
    }
  }
}

/** Fetches the listed data of the wanted series. @returns undefined if a segment or chunk has been replaced meanwhile */
export async function fetchSlice(
  { link, wanted, caches }: Omit<HostRead, "decoder">,
  range: SlicePlan,
  listing: Listing,
): Promise<FetchedSlice | undefined> {
  const missing: string[] = [];
  const reuse =
    caches?.decoded && wanted.key !== undefined && listing.fragments.length > 0
      ? new FragmentReuse(caches.decoded, wanted.key, listing.fragments, range)
      : undefined;
  const { runs: unpacked, isComplete } = await fetchUnpacked(
    link,
    reuse?.rest ?? listing.fragments,
    wanted,
    missing,
    caches?.rows,
  );
  const packed = isComplete ? packedIn(listing.packed, range.blocks) : await listPacked(link, range.blocks);
  const segments = packed.segments.filter(
    ({ firstMs, lastMs }) => firstMs <= range.endMs && lastMs >= range.startMs,
  );
  const cache = wanted.key === undefined || segments.length === 0 ? undefined : caches?.pages;
  const pages = cache === undefined ? [] : await fetchPages(link, segments, wanted, missing, cache);
  const excerpts =
    cache !== undefined || segments.length === 0 ? [] : await fetchExcerpts(link, segments, wanted, missing);
  if (pages === undefined || excerpts === undefined) return undefined;
  if (packed.chunks.length === 0)
    return { unpacked, isComplete, reuse, pages, excerpts, chunks: [], missing };
  await link.mayFetchAll();
  const chunks = await fetchChunks(link, packed.chunks, {
    range,
    wants: (series) => wanted.slotOf(series) !== undefined,
    onDamage: ({ blockStartMs }, { message }) =>
      missing.push(`a chunk of the block at ${blockStartMs}: ${message}`),
  });
  return chunks && { unpacked, isComplete, reuse, pages, excerpts, chunks, missing };
}
