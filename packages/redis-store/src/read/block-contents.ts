import { blockMs, type Fragment, type Partition, type SeriesColumn } from "@mon/store";
import type { FoundChunk } from "./chunk-reader.ts";
import { type FragmentPlace, listBuckets, listFragments } from "./fragment-reader.ts";
import { HostLink } from "./host-link.ts";
import { columnsOf, fetchSlice } from "./host-reader.ts";
import { listPacked, type PackedList } from "./packed-list.ts";
import { SliceDecoder } from "./slice-decoder.ts";
import { stableRead } from "./stable-read.ts";
import { type BucketDeps, fragmentsAt } from "./stored-fragments.ts";
import { MatchingSeries } from "./wanted-series.ts";

/** Fragments fetched in one round trip. */
const fragmentsPerPage = 1_024;

/** The locations of a block's fragments, chunks and segments. */
export interface BlockListing extends PackedList {
  /** The starts of the buckets that the index has. */
  readonly buckets: readonly number[];
  /** The fragments, sorted by timestamp and id. The same fragment may be stored both whole and as values only. */
  readonly places: readonly FragmentPlace[];
}

/** The samples of a block. */
interface BlockContents extends Pick<BlockListing, "buckets" | "places"> {
  /** Sorted by timestamp and id. */
  readonly fragments: readonly Fragment[];
  /** The chunks that are not damaged. */
  readonly chunks: readonly FoundChunk[];
  /** Decodes the segments and chunks into one column for each series. It adds the damage that it finds to {@link damage}. */
  readonly packedColumns: () => Promise<SeriesColumn[]>;
  /** Describes the chunks and segments that are damaged, or of a newer version. */
  readonly damage: readonly string[];
}

/** Lists a block, and fetches none of its samples. @throws {StoreError} STORE_UNAVAILABLE */
export async function listBlock(link: HostLink, blockStartMs: number): Promise<BlockListing> {
  const range = { startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 };
  const buckets = await listBuckets(link, range.startMs, range.endMs);
  const places = await listFragments(link, buckets, range);
  return { buckets, places, ...(await listPacked(link, [blockStartMs])) };
}

/** Reads all of a block: the index, then fragments, then segments and chunks (R15). @throws {StoreError} STORE_UNAVAILABLE */
export async function readBlock(
  deps: BucketDeps,
  { hostId, blockStartMs }: Partition,
): Promise<BlockContents> {
  const link = new HostLink(deps, hostId);
  const range = { startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 };
  return stableRead(deps.servers, link.slot, async () => {
    const buckets = await listBuckets(link, range.startMs, range.endMs);
    const unpacked = await fetchFragments(deps, hostId, await listFragments(link, buckets, range));
    const packed = await listPacked(link, buckets.length === 0 ? [] : [blockStartMs]);
    const wanted = new MatchingSeries(() => true);
    const slice = { ...range, blocks: [blockStartMs], fragments: [] };
    const fetched = await fetchSlice({ link, wanted }, slice, { fragments: [], packed });
    if (fetched === undefined) return undefined;
    const packedColumns = async () =>
      columnsOf(await new SliceDecoder(undefined).decode(slice, fetched, wanted));
    return { buckets, ...unpacked, chunks: fetched.chunks, packedColumns, damage: fetched.missing };
  });
}

/** Fetches fragments whole, and leaves out those that are gone. */
export async function fetchFragments(
  deps: BucketDeps,
  hostId: string,
  listed: readonly FragmentPlace[],
): Promise<Pick<BlockContents, "fragments" | "places">> {
  const fragments: Fragment[] = [];
  const places: FragmentPlace[] = [];
  for (let begin = 0; begin < listed.length; begin += fragmentsPerPage) {
    const page = listed.slice(begin, begin + fragmentsPerPage);
    const fields = page.map(({ bucketStartMs, field }) => ({ hostId, bucketStartMs, field }));
    for (const [i, bytes] of (await fragmentsAt(deps, fields)).entries()) {
      if (bytes === undefined) continue;
      const { timestampMs, idHigh, idLow } = page[i]!;
      places.push(page[i]!);
      const last = fragments.at(-1);
      const isAgain = last?.timestampMs === timestampMs && last.idHigh === idHigh && last.idLow === idLow;
      if (!isAgain) fragments.push({ hostId, timestampMs, idHigh, idLow, bytes });
    }
  }
  return { fragments, places };
}
