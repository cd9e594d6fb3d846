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
  column(chunk: Chunk, { idHigh, idLow }: ChunkName, index: number, range: TimeRange): SeriesColumn {
    const make = (): Entries => {
      const { timestampsMs, values, skipped } = this.#reducer.read(chunk, index, range);
      const { length } = values;
      // One piece of memory: each costs more than filling it.
      const memory = new ArrayBuffer(entryBytes * length);
      const entries = {
        timestampsMs: new Float64Array(memory, 0, length),
        values: new Float64Array(memory, 8 * length, length),
        flags: new Uint32Array(memory, 16 * length, length),
      };
      entries.timestampsMs.set(timestampsMs);
      entries.values.set(values);
      if (skipped !== undefined) entries.flags.set(skipped);
      return entries;
    };
    const isWhole = chunk.startMs >= range.startMs && chunk.endMs <= range.endMs;
    const entries = isWhole ? this.#cache.get(`${idHigh} ${idLow} ${index} ${this.#name}`, make) : make();
    return { series: chunk.series[index]!, ...entries };
  }
}
