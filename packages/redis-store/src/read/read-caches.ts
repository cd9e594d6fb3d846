import type { Fragment } from "@mon/store";
import type { SegmentName } from "../keys/segment-field.ts";
import type { Page } from "../segments/sections.ts";
import type { CachedListing } from "./cached-listing.ts";
import type { DecodedFragments } from "./decoded-fragments.ts";
import { type CacheUse, LruCache } from "./lru-cache.ts";
import type { SeriesListIndex } from "./series-list-index.ts";

/** A values-only fragment as it is stored. */
export type CachedRow = Pick<Fragment, "timestampMs" | "idHigh" | "idLow" | "bytes">;

/** The encoded pages that some series have in a segment. */
export interface SegmentPages extends Pick<SegmentName, "id" | "firstMs" | "lastMs"> {
  /** The pages of each series, in order of series id. */
  readonly series: readonly (readonly Page[])[];
  /** The estimated size in memory. */
  readonly bytes: number;
}

/** The caches that one read may use and fill. */
export type UsableCaches = Partial<Pick<ReadCaches, "rows" | "pages" | "listings" | "decoded">>;

/** The caches of selections. They hold immutable content under its id, or a version that each read checks, so nothing invalidates them (R20). */
export class ReadCaches {
  /** Indexes of series lists, by list id. */
  readonly indexes: LruCache<SeriesListIndex>;
  /** Large fragments that were read last, by host, block and series list. A read uses only those that Redis still lists. */
  readonly rows: LruCache<readonly CachedRow[]>;
  /** The samples of the open hour, by host and series. A read uses them only if Redis still lists their fragments. */
  readonly decoded: LruCache<DecodedFragments>;
  /** Pages of segments, by host and series. A read uses only those of segments that Redis still lists. */
  readonly pages: LruCache<readonly SegmentPages[]>;
  /** What Redis has of some blocks, by host and blocks. */
  readonly listings: LruCache<CachedListing>;
  readonly bytesMax: number;

  /** @param bytesMax - for each of the caches */
  constructor(bytesMax: number) {
    this.indexes = new LruCache(bytesMax);
    this.bytesMax = bytesMax;
    this.listings = new LruCache(bytesMax);
    this.decoded = new LruCache(bytesMax);
    this.pages = new LruCache(bytesMax);
    this.rows = new LruCache(bytesMax);
  }

  get use(): CacheUse {
    const sum = (field: keyof CacheUse): number =>
      [this.indexes, this.rows, this.decoded, this.pages, this.listings].reduce(
        (total, { use }) => total + use[field],
        0,
      );
    return { lookups: sum("lookups"), hits: sum("hits"), bytes: sum("bytes") };
  }
}
