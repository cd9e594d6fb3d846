import {
  blockMs,
  type Fragment,
  mergeColumns,
  type Partition,
  type SeriesColumn,
  StoreError,
  seriesKey,
} from "@mon/store";
import { decodePage } from "../segments/part-joiner.ts";
import { type FoundChunk, fetchChunks } from "./chunk-reader.ts";
import { type FragmentPlace, listBuckets, listFragments } from "./fragment-reader.ts";
import { HostLink } from "./host-link.ts";
import type { HostReadDeps } from "./host-read-deps.ts";
import { listPacked, type PackedList } from "./packed-list.ts";
import { ReadCaches } from "./read-caches.ts";
import { addPages, fetchExcerpts } from "./segment-reader.ts";
import { stableRead } from "./stable-read.ts";
import { fragmentsAt } from "./stored-fragments.ts";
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
export interface BlockContents extends Pick<BlockListing, "buckets" | "places"> {
  /** Sorted by timestamp and id. */
  readonly fragments: readonly Fragment[];
  /** The chunks that are not damaged. */
  readonly chunks: readonly FoundChunk[];
  /** The block's samples from segments. A series may have several columns. */
  readonly segmentColumns: readonly SeriesColumn[];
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
  deps: HostReadDeps,
  { hostId, blockStartMs }: Partition,
): Promise<BlockContents> {
  const link = new HostLink(deps, hostId);
  const range = { startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 };
  return stableRead(deps.servers, link.slot, async () => {
    const buckets = await listBuckets(link, range.startMs, range.endMs);
    const unpacked = await fetchFragments(deps, hostId, await listFragments(link, buckets, range));
    const packed = await listPacked(link, buckets.length === 0 ? [] : [blockStartMs]);
    const damage: string[] = [];
    const all = new MatchingSeries(() => true, deps.caches ?? new ReadCaches(0));
    const excerpts = await fetchExcerpts(link, packed.segments, all, damage);
    const chunks = await fetchChunks(link, packed.chunks, {
      range,
      wants: () => true,
      onDamage: (_place, { message }) => damage.push(`a chunk: ${message}`),
    });
    if (excerpts === undefined || chunks === undefined) return undefined;
    for (const excerpt of excerpts) addPages(excerpt, [blockStartMs], damage);
    const segmentColumns = all.slots.flatMap(({ series, pages }) =>
      pages.map(decodePage).map(({ kind, timestampsMs, values, flags = new Uint32Array(values.length) }) => ({
        series: { ...series, kind },
        timestampsMs,
        values,
        flags,
      })),
    );
    return { buckets, ...unpacked, chunks, segmentColumns, damage };
  });
}

/** Fetches fragments whole, and leaves out those that are gone. */
async function fetchFragments(
  deps: HostReadDeps,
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

/** Merges the columns of each series into one (R4), and sorts the result by series key. */
export function foldColumns(columns: Iterable<SeriesColumn>): SeriesColumn[] {
  const parts = new Map<string, SeriesColumn[]>();
  for (const column of columns) {
    const key = seriesKey(column.series);
    const known = parts.get(key);
    if (known === undefined) parts.set(key, [column]);
    else known.push(column);
  }
  return [...parts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) => (same.length === 1 ? same[0]! : mergeColumns(same).column));
}

/**
 * Yields the readable columns of a block's segments and chunks.
 *
 * @param missing - collects a description of each damaged column
 */
export function* packedColumnsOf(
  { segmentColumns, chunks }: BlockContents,
  missing: string[],
): Generator<SeriesColumn> {
  yield* segmentColumns;
  for (const { chunk } of chunks) {
    for (const [index, series] of chunk.series.entries()) {
      try {
        yield chunk.column(index);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        missing.push(`${seriesKey(series)}: ${error.message}`);
      }
    }
  }
}
