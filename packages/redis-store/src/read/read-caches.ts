import type { Chunk } from "@mon/store";
import { type CacheUse, LruCache } from "./lru-cache.ts";
import type { NamedSeries, SeriesListIndex } from "./series-list-index.ts";

/** A chunk, and the columns of it that have been fetched so far. */
export interface CachedChunk {
  readonly chunk: Chunk;
  readonly header: Uint8Array;
  /** The columns by number. Later reads add to this map. */
  readonly columns: Map<number, Uint8Array>;
}

/** The caches of the read path. Each key identifies immutable content, so entries never need to be invalidated (R20). */
export class ReadCaches {
  /** Chunks, by host and field. */
  readonly chunks: LruCache<CachedChunk>;
  /** Indexes of series lists, by list id, for reads that already know their series. */
  readonly indexes: LruCache<SeriesListIndex>;
  /** Decoded series lists, by list id, for reads that choose their series with a predicate. */
  readonly names: LruCache<readonly NamedSeries[]>;

  /** @param bytesMax - for each of the caches */
  constructor(bytesMax: number) {
    this.chunks = new LruCache(bytesMax);
    this.indexes = new LruCache(bytesMax);
    this.names = new LruCache(bytesMax);
  }

  get use(): CacheUse {
    const uses = [this.chunks.use, this.indexes.use, this.names.use];
    const sum = (field: keyof CacheUse): number => uses.reduce((total, use) => total + use[field], 0);
    return { lookups: sum("lookups"), hits: sum("hits"), bytes: sum("bytes") };
  }
}
