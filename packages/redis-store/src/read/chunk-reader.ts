import { Chunk, type Series, StoreError, type TimeRange } from "@mon/store";
import { type ChunkName, columnField, readChunkField } from "../keys/chunk-field.ts";
import { dayStart } from "../keys/key-space.ts";
import { slotOf } from "../servers/slot.ts";
import type { Reply } from "../wire/reply.ts";
import { ask, bytesOf, type Question } from "./ask.ts";
import type { HostReadDeps } from "./host-read-deps.ts";

/** Where a chunk is. */
export interface ChunkPlace extends ChunkName {
  readonly dayStartMs: number;
  /** The field of its header. */
  readonly field: Uint8Array;
}

/** A chunk and the columns of it that were asked for. */
export interface FoundChunk {
  readonly place: ChunkPlace;
  readonly chunk: Chunk;
  readonly header: Uint8Array;
  /** Columns that are not in the header, by number: those that were asked for. */
  readonly columns: Map<number, Uint8Array>;
  /** How many of these the cache had; absent when it did not have the chunk. */
  readonly columnsCached?: number;
}

/** Reads the chunks of one host. */
export class ChunkReader {
  readonly #deps: HostReadDeps;
  readonly #hostId: string;
  readonly #slot: number;
  readonly #signal: AbortSignal | undefined;

  constructor(deps: HostReadDeps, hostId: string, signal?: AbortSignal) {
    this.#deps = deps;
    this.#hostId = hostId;
    this.#slot = slotOf(hostId);
    this.#signal = signal;
  }

  /** The chunks of some blocks, by block. */
  async list(blocks: readonly number[]): Promise<ChunkPlace[]> {
    const { keys } = this.#deps;
    const days = [...new Set(blocks.map(dayStart))];
    const replies = await this.#ask(
      days.map((day) => ({
        slot: this.#slot,
        encode: (commands) => commands.begin(2).text("HKEYS").text(keys.chunks(this.#hostId, day)),
      })),
    );
    const asked = new Set(blocks);
    const places: ChunkPlace[] = [];
    for (const [i, [reply]] of replies.entries()) {
      for (const field of bytesOf(reply)) {
        const name = readChunkField(field);
        if (name !== undefined && asked.has(name.blockStartMs))
          places.push({ ...name, field, dayStartMs: days[i]! });
      }
    }
    return places.sort((a, b) => a.blockStartMs - b.blockStartMs);
  }

  /**
   * Fetches chunks: headers, then the columns that are wanted of those that overlap a range.
   *
   * @param onDamage - called with a chunk whose header is damaged, or of a newer version; that chunk is left out
   * @param isSummarized - whether the header is enough of a column
   * @returns undefined when one of them is gone by now
   */
  async fetch(
    places: readonly ChunkPlace[],
    range: TimeRange,
    wants: (series: Series) => boolean,
    onDamage: (place: ChunkPlace, error: StoreError) => void,
    isSummarized: (found: FoundChunk, index: number) => boolean = () => false,
  ): Promise<FoundChunk[] | undefined> {
    const known = await this.#chunks(places, onDamage);
    if (known === undefined) return undefined;
    const found = known.filter(({ chunk }) => chunk.startMs <= range.endMs && chunk.endMs >= range.startMs);
    const isWhole = await this.#fetchColumns(found, (one) =>
      wantedApart(one.chunk, wants).filter((index) => !isSummarized(one, index)),
    );
    if (!isWhole) return undefined;
    for (const { place, chunk, header, columns, columnsCached } of found)
      if (columnsCached !== columns.size)
        this.#deps.cache?.set(this.#hostId, place.field, { chunk, header, columns });
    return found;
  }

  /** Chunks with the columns that are known of them by now. @returns undefined when one of them is gone */
  async #chunks(
    places: readonly ChunkPlace[],
    onDamage: (place: ChunkPlace, error: StoreError) => void,
  ): Promise<FoundChunk[] | undefined> {
    const { cache, keys } = this.#deps;
    const known = places.map((place) => cache?.get(this.#hostId, place.field));
    const unknown = places.filter((_, i) => known[i] === undefined);
    const headers = await this.#ask(
      unknown.map(({ dayStartMs, field }) => ({
        slot: this.#slot,
        encode: (commands) =>
          commands.begin(3).text("HGET").text(keys.chunks(this.#hostId, dayStartMs)).bytes(field),
      })),
    );
    const found: FoundChunk[] = [];
    let next = 0;
    for (const [i, place] of places.entries()) {
      const cached = known[i];
      if (cached !== undefined) {
        const { chunk, header, columns } = cached;
        found.push({ place, chunk, header, columns, columnsCached: columns.size });
        continue;
      }
      const [reply] = headers[next++]!;
      if (!(reply instanceof Uint8Array)) return undefined;
      const header = this.#kept(reply);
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

  /** Fetches what is wanted of chunks and not known yet. @returns whether those chunks are there still */
  async #fetchColumns(found: readonly FoundChunk[], wanted: (one: FoundChunk) => number[]): Promise<boolean> {
    const { keys } = this.#deps;
    const asked = found
      .map((one) => ({ ...one, indices: wanted(one).filter((index) => !one.columns.has(index)) }))
      .filter(({ indices }) => indices.length > 0);
    const bodies = await this.#ask(
      asked.map(({ place, indices }) => ({
        slot: this.#slot,
        encode: (commands) => {
          commands
            .begin(2 + indices.length)
            .text("HMGET")
            .text(keys.columns(this.#hostId, place.dayStartMs));
          for (const index of indices) commands.bytes(columnField(place.field, index));
        },
      })),
    );
    const incomplete: ChunkPlace[] = [];
    for (const [i, { place, columns, indices }] of asked.entries()) {
      const [values] = bodies[i]!;
      if (!Array.isArray(values)) return false;
      for (const [j, index] of indices.entries()) {
        const value = values[j];
        if (value instanceof Uint8Array) columns.set(index, this.#kept(value));
      }
      if (values.includes(null)) incomplete.push(place);
    }
    return this.#areThere(incomplete);
  }

  /** A chunk goes with its columns: where it is there without one, that is lost and will not come back. */
  async #areThere(places: readonly ChunkPlace[]): Promise<boolean> {
    const { keys } = this.#deps;
    const replies = await this.#ask(
      places.map(({ dayStartMs, field }) => ({
        slot: this.#slot,
        encode: (commands) =>
          commands.begin(3).text("HEXISTS").text(keys.chunks(this.#hostId, dayStartMs)).bytes(field),
      })),
    );
    return replies.every(([isThere]) => isThere === 1);
  }

  /** What is cached must not keep the much larger reply that it is part of. */
  #kept(bytes: Uint8Array): Uint8Array {
    return this.#deps.cache === undefined ? bytes : new Uint8Array(bytes);
  }

  async #ask(questions: readonly Question[]): Promise<readonly (readonly Reply[])[]> {
    if (questions.length === 0) return [];
    return ask(this.#deps.servers, questions, { signal: this.#signal });
  }
}

/** A chunk of what was read of it. A column that is not there reads as a damaged one. @throws {StoreError} as `Chunk.of` */
export function chunkFrom(header: Uint8Array, columns: ReadonlyMap<number, Uint8Array>): Chunk {
  return Chunk.of(header, (index) => columns.get(index) ?? nothing);
}

const nothing = new Uint8Array(0);

function wantedApart(chunk: Chunk, wants: (series: Series) => boolean): number[] {
  const indices: number[] = [];
  for (const [index, series] of chunk.series.entries())
    if (chunk.isApart(index) && wants(series)) indices.push(index);
  return indices;
}
