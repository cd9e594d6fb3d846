import { decodeSamples, encodeSamples, type Fragment, type Series } from "@mon/store";
import { type Layout, Layouts, stripValues } from "@mon/store/driver";
import { seriesListIdOf } from "../keys/fragment-field.ts";
import { KnownLayout, KnownSeriesList } from "./known-series-list.ts";
import { seriesListIdFrom } from "./series-list-id.ts";

/** The size limit of the layout cache. The whole cache is cleared when it is exceeded. */
const layoutsBytesMax = 32 * 1024 * 1024;
/** The size limit of the series list cache. The oldest lists are evicted when it is exceeded. */
const seriesListsBytesMax = 32 * 1024 * 1024;

/** Caches series lists. It finds the list of a fragment with a known layout without reading the fragment's bytes. */
export class KnownSeriesLists {
  readonly #bySerial = new Map<number, KnownLayout>();
  #layoutsBytes = 0;
  /** Computes the layouts of fragments that arrive without one. */
  readonly #layouts = new Layouts();
  readonly #byId = new Map<string, KnownSeriesList>();
  #seriesListsBytes = 0;
  /** The list that {@link in} returned last. Consecutive fields usually refer to the same list. */
  #last: KnownSeriesList | undefined;

  /** @throws {StoreError} STORE_FRAGMENT_INVALID when the bytes are not canonical */
  of({ bytes, layout = this.#layouts.of(bytes) }: Pick<Fragment, "layout" | "bytes">): KnownLayout {
    let known = this.#bySerial.get(layout.serial);
    if (known === undefined) {
      known = this.#read(bytes, layout);
      this.#layoutsBytes += layoutSizeOf(layout);
      if (this.#layoutsBytes > layoutsBytesMax) {
        this.#bySerial.clear();
        this.#layoutsBytes = layoutSizeOf(layout);
      }
      this.#bySerial.set(layout.serial, known);
    }
    return known;
  }

  /** Layout misses are frequent, because each scraped host has its own layouts. So samples are decoded only for a new list. */
  #read(bytes: Uint8Array, layout: Layout): KnownLayout {
    const stripped = bytes.length === 0 ? undefined : stripValues(bytes);
    const known = stripped && this.withId(seriesListIdFrom(stripped.bytes));
    if (known !== undefined) return new KnownLayout(known, layout, stripped?.presence);
    const samples = decodeSamples(bytes);
    const hasFlags = samples.some(({ flags }) => flags !== 0);
    return new KnownLayout(this.ofSeries(samples), layout, hasFlags ? undefined : stripped?.presence);
  }

  /** Returns the series list of the given series, which may be in any order. */
  ofSeries(series: readonly Series[]): KnownSeriesList {
    const blank = series.map(({ name, labels, kind }) => ({ name, labels, kind, value: 0, flags: 0 }));
    const bytes = encodeSamples(blank);
    const id = seriesListIdFrom(bytes);
    return this.withId(id) ?? this.#keep(new KnownSeriesList(id, bytes));
  }

  /** Returns the cached series list with an id, if there is one. */
  withId(id: string): KnownSeriesList | undefined {
    return this.#byId.get(id);
  }

  /** Returns the cached series list that a values-only field name refers to, if there is one. */
  in(field: Uint8Array): KnownSeriesList | undefined {
    if (this.#last?.isNamedBy(field) === true) return this.#last;
    const seriesList = this.withId(seriesListIdOf(field));
    if (seriesList !== undefined) this.#last = seriesList;
    return seriesList;
  }

  /** Adds a series list read from Redis; undefined when the bytes do not match its id. */
  learn(id: string, bytes: Uint8Array): KnownSeriesList | undefined {
    const known = this.withId(id);
    if (known !== undefined) return known;
    return seriesListIdFrom(bytes) === id
      ? this.#keep(new KnownSeriesList(id, new Uint8Array(bytes)))
      : undefined;
  }

  #keep(seriesList: KnownSeriesList): KnownSeriesList {
    this.#byId.set(seriesList.id, seriesList);
    this.#seriesListsBytes += sizeOf(seriesList);
    for (const [id, eldest] of this.#byId) {
      if (this.#seriesListsBytes <= seriesListsBytesMax) break;
      this.#byId.delete(id);
      this.#seriesListsBytes -= sizeOf(eldest);
    }
    return seriesList;
  }
}

/** Estimates the memory of a layout: its bytes, a mask of the same size, and the offsets of its values. */
function layoutSizeOf({ length, valueOffsets }: Layout): number {
  return 1_024 + 2 * length + 8 * valueOffsets.length;
}

/** Estimated size of a series list. */
function sizeOf({ frame }: KnownSeriesList): number {
  return 256 + frame.bytes.length + 12 * frame.length;
}
