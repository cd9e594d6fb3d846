import { Chunk, type Series, StoreError, type TimeRange } from "@mon/store";
import { columnField } from "../keys/chunk-field.ts";
import { textOf } from "./ask.ts";
import { type HostLink, valuesOf } from "./host-link.ts";
import type { LruCache } from "./lru-cache.ts";
import { areStored, type ChunkPlace } from "./packed-list.ts";
import type { CachedChunk } from "./read-caches.ts";

/** A chunk with its location. Of the columns that are stored outside its header, only the requested ones are loaded. */
export interface FoundChunk extends CachedChunk {
  readonly place: ChunkPlace;
}

/** Which columns of chunks to fetch. */
export interface ChunkRequest {
  readonly range: TimeRange;
  readonly wants: (series: Series) => boolean;
  /** Called with a chunk whose header is damaged, or of a newer version. That chunk is left out. */
  readonly onDamage: (place: ChunkPlace, error: StoreError) => void;
  readonly cache?: LruCache<CachedChunk> | undefined;
}

/** The estimated size of a cached chunk without its bytes. */
const parsedHeaderBytes = 2_048;

/**
 * Fetches the headers of chunks, and then the wanted columns of those that overlap the range.
 *
 * @returns undefined if one of them has been replaced meanwhile
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function fetchChunks(
  link: HostLink,
  places: readonly ChunkPlace[],
  request: ChunkRequest,
): Promise<FoundChunk[] | undefined> {
  const { range, wants, cache } = request;
  const known = await fetchHeaders(link, places, request);
  if (known === undefined) return undefined;
  const found = known.filter(({ chunk }) => chunk.startMs <= range.endMs && chunk.endMs >= range.startMs);
  if (!(await fetchColumns(link, found, wants))) return undefined;
  for (const { place, chunk, header, columns } of found) {
    let bytes = parsedHeaderBytes + header.length;
    for (const column of columns.values()) bytes += column.length;
    cache?.set(cacheKeyOf(link, place), { chunk, header, columns }, bytes);
  }
  return found;
}

async function fetchHeaders(
  link: HostLink,
  places: readonly ChunkPlace[],
  { cache, onDamage }: ChunkRequest,
): Promise<FoundChunk[] | undefined> {
  const cached = places.map((place) => cache?.get(cacheKeyOf(link, place)));
  const headers = await link.each(
    places.filter((_, i) => cached[i] === undefined),
    (commands, { dayStartMs, field }) =>
      commands.begin(3).text("HGET").text(link.keys.chunks(link.hostId, dayStartMs)).bytes(field),
  );
  const found: FoundChunk[] = [];
  let next = 0;
  for (const [i, place] of places.entries()) {
    if (cached[i] !== undefined) {
      found.push({ ...cached[i], place });
      continue;
    }
    const reply = headers[next++];
    if (!(reply instanceof Uint8Array)) return undefined;
    // Headers and columns are cached, so they must not be views of a receive buffer.
    const header = reply.slice();
    const columns = new Map<number, Uint8Array>();
    try {
      found.push({ place, chunk: chunkFrom(header, columns), header, columns });
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      onDamage(place, error);
    }
  }
  return found;
}

/** Fetches the wanted columns that are not known yet. @returns whether the chunks still exist */
async function fetchColumns(
  link: HostLink,
  found: readonly FoundChunk[],
  wants: (series: Series) => boolean,
): Promise<boolean> {
  const asked = found
    .map(({ place, chunk, columns }) => {
      const isNeeded = (index: number): boolean =>
        chunk.isApart(index) && !columns.has(index) && wants(chunk.series[index]!);
      return { place, columns, indices: [...chunk.series.keys()].filter(isNeeded) };
    })
    .filter(({ indices }) => indices.length > 0);
  const replies = await link.each(asked, (commands, { place, indices }) => {
    commands
      .begin(2 + indices.length)
      .text("HMGET")
      .text(link.keys.columns(link.hostId, place.dayStartMs));
    for (const index of indices) commands.bytes(columnField(place.field, index));
  });
  const incomplete: ChunkPlace[] = [];
  for (const [i, { place, columns, indices }] of asked.entries()) {
    const values = valuesOf(replies[i]);
    for (const [j, value] of values.entries())
      if (value !== undefined) columns.set(indices[j]!, value.slice());
    if (values.includes(undefined)) incomplete.push(place);
  }
  return await areStored(link, incomplete);
}

function cacheKeyOf({ hostId }: HostLink, { field }: ChunkPlace): string {
  return `${hostId} ${textOf(field)}`;
}

/**
 * Builds a chunk from its header and the fetched columns. Reading any other column fails as if it were damaged.
 *
 * @throws {StoreError} the same errors as `Chunk.of`
 */
export function chunkFrom(header: Uint8Array, columns: ReadonlyMap<number, Uint8Array>): Chunk {
  return Chunk.of(header, (index) => columns.get(index) ?? nothing);
}

const nothing = new Uint8Array(0);
