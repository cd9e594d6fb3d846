import { blockMs, type ColumnSlice, type ReadRequest, sliceSamplesMax, type TimeRange } from "@mon/store";
import { HostBuckets } from "../keys/host-buckets.ts";
import { fetchChunks } from "./chunk-reader.ts";
import { cutColumns } from "./cut-columns.ts";
import { DecodeTurns } from "./decode-turns.ts";
import { type FragmentPlace, listBuckets, listFragments } from "./fragment-reader.ts";
import { HostLink } from "./host-link.ts";
import type { HostReadDeps } from "./host-read-deps.ts";
import { listPacked } from "./packed-list.ts";
import { ReadCaches } from "./read-caches.ts";
import { fetchExcerpts } from "./segment-reader.ts";
import { type DecodedSlice, type FetchedSlice, SliceDecoder } from "./slice-decoder.ts";
import { type SlicePlan, slicesOf, windowsOf } from "./slices.ts";
import { stableRead } from "./stable-read.ts";
import { fetchUnpacked } from "./unpacked-reader.ts";
import { MatchingSeries, type WantedSeries } from "./wanted-series.ts";

/** The largest absolute timestamp that a `Date` can hold, in milliseconds. */
const timeMsMax = 8.64e15;

/** Reads the series of one host that `request.wants` accepts, in slices of limited size. */
export async function* readHost(deps: HostReadDeps, request: ReadRequest): AsyncGenerator<ColumnSlice> {
  const { hostId, wants = () => true, signal } = request;
  const link = new HostLink(deps, hostId, signal);
  const wanted = new MatchingSeries(wants, deps.caches ?? new ReadCaches(0));
  const decoder = new SliceDecoder(new DecodeTurns(), signal);
  for await (const slice of readSlices(deps, link, request, wanted, decoder)) {
    // The caller owns the columns, so they must not share their timestamps, or memory with later slices.
    const columns = slice.runs.map(({ series, timestampsMs, values, flags }) => ({
      series,
      timestampsMs: timestampsMs.slice(),
      values: values.slice(),
      flags: flags?.slice() ?? new Uint32Array(values.length),
    }));
    let { conflicts, missing } = slice;
    for (const part of cutColumns(columns, slice, sliceSamplesMax)) {
      signal?.throwIfAborted();
      yield { ...part, conflicts, missing };
      conflicts = 0;
      missing = [];
    }
    if (missing.length > 0)
      yield { startMs: slice.startMs, endMs: slice.endMs, columns: [], conflicts: 0, missing };
  }
}

/**
 * Reads the wanted series of one host in the order in which packing moves data: the index, then fragments, then segments and
 * chunks (R15). If a listed fragment is gone when it is fetched, it has been packed, and its segment is listed afterwards. If a
 * segment or chunk is gone, it has been merged with others, and that part of the range is read again.
 */
export async function* readSlices(
  deps: HostReadDeps,
  link: HostLink,
  asked: TimeRange,
  wanted: WantedSeries,
  decoder: SliceDecoder,
): AsyncGenerator<DecodedSlice> {
  const startMs = Math.max(Math.ceil(asked.startMs), -timeMsMax);
  const endMs = Math.min(Math.floor(asked.endMs), timeMsMax);
  if (!(startMs <= endMs)) return;
  const host = new HostBuckets(link.hostId, 1);
  const isUnwanted = (seriesListId: string): boolean => wanted.picksOf(seriesListId)?.picks.length === 0;
  for (const { blocks, buckets } of windowsOf(await listBuckets(link, host.blockOf(startMs), endMs), host)) {
    const range = {
      startMs: Math.max(startMs, blocks[0]!),
      endMs: Math.min(endMs, blocks.at(-1)! + blockMs - 1),
    };
    const incarnation = deps.servers.incarnation(link.slot, "read");
    for (const slice of slicesOf(await listFragments(link, buckets, range, isUnwanted), blocks, range)) {
      let { fragments } = slice;
      const fetch = async (hasLinkChanged: boolean): Promise<FetchedSlice | undefined> => {
        if (hasLinkChanged) fragments = await listFragments(link, buckets, slice, isUnwanted);
        return await fetchSlice(deps, link, slice, fragments, wanted);
      };
      const fetched = await stableRead(deps.servers, link.slot, fetch, incarnation);
      yield await decoder.decode(slice, fetched, wanted);
    }
  }
}

/** @returns undefined if a segment or chunk has been replaced meanwhile */
async function fetchSlice(
  { caches }: HostReadDeps,
  link: HostLink,
  range: SlicePlan,
  fragments: readonly FragmentPlace[],
  wanted: WantedSeries,
): Promise<FetchedSlice | undefined> {
  const missing: string[] = [];
  const unpacked = fragments.length === 0 ? [] : await fetchUnpacked(link, fragments, wanted, missing);
  const packed = await listPacked(link, range.blocks);
  const segments = packed.segments.filter(
    ({ firstMs, lastMs }) => firstMs <= range.endMs && lastMs >= range.startMs,
  );
  const excerpts = await fetchExcerpts(link, segments, wanted, missing);
  if (excerpts === undefined) return undefined;
  if (packed.chunks.length === 0) return { unpacked, excerpts, chunks: [], missing };
  await link.mayFetchAll();
  const chunks = await fetchChunks(link, packed.chunks, {
    range,
    wants: (series) => wanted.slotOf(series) !== undefined,
    onDamage: ({ blockStartMs }, { message }) =>
      missing.push(`a chunk of the block at ${blockStartMs}: ${message}`),
    cache: caches?.chunks,
  });
  return chunks && { unpacked, excerpts, chunks, missing };
}
