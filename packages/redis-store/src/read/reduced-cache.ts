import type { Chunk, Reduction, SeriesColumn, TimeRange } from "@mon/store";
import { Reducer } from "@mon/store/driver";
import type { ChunkName } from "../keys/chunk-field.ts";

/** How a cache is used. */
export interface CacheUse {
  readonly lookups: number;
  readonly hits: number;
  /** Estimated. */
  readonly bytes: number;
}

/** A reduced column. In place of flags it has how many samples were skipped before each entry. */
type Entries = Omit<SeriesColumn, "series">;

/** What a column takes beside its numbers, about. */
const columnBytes = 600;
const entryBytes = 8 + 8 + 4;
const pieceBytesMax = 32_768;

/**
 * Columns of chunks after a reduction, up to so many bytes; the oldest go first. They follow from the chunk's
 * content id and the edges of the windows, so they never change (R20), and a range that moves by whole steps finds them again.
 */
export class ReducedCache {
  readonly #bytesMax: number;
  readonly #columns = new Map<string, Entries>();
  readonly #use = { lookups: 0, hits: 0, bytes: 0 };

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get use(): CacheUse {
    return { ...this.#use };
  }

  /** The entries under a key, made when they are not there. */
  get(key: string, make: () => Entries): Entries {
    const known = this.#columns.get(key);
    this.#use.lookups++;
    if (known !== undefined) {
      this.#use.hits++;
      return known;
    }
    const entries = make();
    this.#use.bytes += bytesOf(entries);
    this.#columns.set(key, entries);
    if (this.#use.bytes > this.#bytesMax) this.#evict();
    return entries;
  }

  /** Frees an eighth at once: finding the first key of a map walks over all that were deleted before it. */
  #evict(): void {
    for (const [oldest, entries] of this.#columns) {
      if (this.#use.bytes <= (7 / 8) * this.#bytesMax) return;
      this.#columns.delete(oldest);
      this.#use.bytes -= bytesOf(entries);
    }
  }
}

function bytesOf({ values }: Entries): number {
  return columnBytes + entryBytes * values.length;
}

/** Reduces the columns of one selection. */
export class ColumnReducer {
  readonly #reducer: Reducer;
  readonly #cache: ReducedCache;
  /** The same for reductions with the same edges. */
  readonly #name: string;
  /** How the keys of the last chunk's columns begin. */
  #lastChunk: { readonly name: ChunkName; readonly key: string } | undefined;
  #memory = new ArrayBuffer(0);
  #used = 0;

  constructor(reduction: Reduction, cache: ReducedCache) {
    const { keep, endMs, stepMs, rangeMs } = reduction;
    this.#reducer = new Reducer(reduction);
    this.#cache = cache;
    this.#name = stepMs === 0 ? keep : `${keep} ${stepMs} ${endMs % stepMs} ${rangeMs % stepMs}`;
  }

  /** Whether a column need not be fetched. */
  isSummarized(chunk: Chunk, index: number, range: TimeRange): boolean {
    return this.#reducer.isSummarized(chunk, index, range);
  }

  /** A reduced column, which is not to be changed; its flags are counts of skipped samples. @throws {StoreError} STORE_CHUNK_INVALID */
  column(chunk: Chunk, name: ChunkName, index: number, range: TimeRange): SeriesColumn {
    const make = (): Entries => {
      const { timestampsMs, values, skipped } = this.#reducer.read(chunk, index, range);
      const { length } = values;
      const entries = this.#allocate(length);
      entries.timestampsMs.set(timestampsMs);
      entries.values.set(values);
      if (skipped !== undefined) entries.flags.set(skipped);
      return entries;
    };
    const isWhole = chunk.startMs >= range.startMs && chunk.endMs <= range.endMs;
    if (name !== this.#lastChunk?.name)
      this.#lastChunk = { name, key: `${name.idHigh} ${name.idLow} ${this.#name} ` };
    const { timestampsMs, values, flags } = isWhole
      ? this.#cache.get(this.#lastChunk.key + index, make)
      : make();
    return { series: chunk.series[index]!, timestampsMs, values, flags };
  }

  /** Columns share pieces of memory, each of which costs more than filling it. They leave the cache together, too. */
  #allocate(length: number): Entries {
    const bytes = 8 * Math.ceil((entryBytes * length) / 8);
    if (this.#used + bytes > this.#memory.byteLength) {
      // Pieces grow with the selection, so that a small one holds little.
      this.#memory = new ArrayBuffer(Math.max(bytes, Math.min(2 * this.#memory.byteLength, pieceBytesMax)));
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += bytes;
    return {
      timestampsMs: new Float64Array(this.#memory, start, length),
      values: new Float64Array(this.#memory, start + 8 * length, length),
      flags: new Uint32Array(this.#memory, start + 16 * length, length),
    };
  }
}
