import type { Chunk } from "@mon/store";
import { type CacheUse, LruCache } from "./lru-cache.ts";
import type { NamedSeries, SeriesListIndex } from "./series-list-index.ts";

/** A chunk, and the columns of it that have been fetched so far. */
export interface CachedChunk {
  readonly chunk: Chunk;
  readonly header: Uint8Array;
  /** By number; grows. */
  readonly columns: Map<number, Uint8Array>;
}

/** What reads keep for later ones. Each entry is named by its content, so none can become outdated (R20). */
export class ReadCaches {
  /** By host and field. */
  readonly chunks: LruCache<CachedChunk>;
  /** By the id of a series list, for reads that know their series. */
  readonly indexes: LruCache<SeriesListIndex>;
  /** By the id of a series list, for reads that choose their series from the lists. */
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
