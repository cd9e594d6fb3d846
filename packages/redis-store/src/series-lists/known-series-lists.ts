import { decodeSamples, type Fragment, type Series } from "@mon/store";
import { beginsWithInstance, encodeSamples, Layouts, slotsOf, stripValues } from "@mon/store/internal";
import { seriesListIdOf } from "../keys/fragment-field.ts";
import { KnownLayout, KnownSeriesList } from "./known-series-list.ts";
import { seriesListIdFrom } from "./series-list-id.ts";
import { SlotLists } from "./slot-lists.ts";

/** The size limit of the series list cache. The oldest lists are evicted when it is exceeded. */
const seriesListsBytesMax = 32 * 1024 * 1024;

/** Caches series lists. It finds the list of a fragment with a known layout or known slots without reading the fragment's bytes. */
export class KnownSeriesLists {
  /** The list for each layout and list of slots. It holds only the id, so that the limit on the size of all lists applies. */
  readonly #byIdentity = new WeakMap<object, { readonly id: string; readonly isPlain: boolean }>();
  /** Computes the layouts of fragments that arrive without one. */
  readonly #layouts = new Layouts();
  readonly #slotLists = new SlotLists();
  readonly #byId = new Map<string, KnownSeriesList>();
  #seriesListsBytes = 0;
  /** The list that {@link in} returned last. Consecutive fields usually refer to the same list. */
  #last: KnownSeriesList | undefined;

  /** @throws {StoreError} STORE_FRAGMENT_INVALID when the bytes are not canonical */
  of(fragment: Pick<Fragment, "bytes" | "layout">): KnownLayout {
    const { bytes, layout } = fragment;
    const slots = slotsOf(fragment);
    // No two scraped hosts share a layout, so a fleet's layouts would be evicted before they are used again.
    const identity =
      (slots && this.#slotLists.intern(slots)) ??
      layout ??
      (beginsWithInstance(bytes) ? undefined : this.#layouts.of(bytes));
    const known = identity && this.#byIdentity.get(identity);
    if (known !== undefined) {
      const cached = this.withId(known.id);
      if (cached !== undefined) return new KnownLayout(cached, known.isPlain);
      if (known.isPlain) return new KnownLayout(this.#keep(known.id, stripValues(bytes)!.bytes), true);
    }
    const found = this.#read(bytes);
    if (identity !== undefined)
      this.#byIdentity.set(identity, { id: found.seriesList.id, isPlain: found.isPlain });
    return found;
  }

  /** Finds a fragment's list by its hash. Only a fragment with a new list or with flags is decoded, which validates it. */
  #read(bytes: Uint8Array): KnownLayout {
    const stripped = bytes.length === 0 ? undefined : stripValues(bytes)?.bytes;
    if (stripped === undefined) return new KnownLayout(this.ofSeries(decodeSamples(bytes)), false);
    const id = seriesListIdFrom(stripped);
    const known = this.withId(id);
    if (known !== undefined) return new KnownLayout(known, true);
    const samples = decodeSamples(bytes);
    const isPlain = samples.every(({ flags }) => flags === 0);
    return new KnownLayout(isPlain ? this.#keep(id, stripped) : this.ofSeries(samples), isPlain);
  }

  /** Returns the series list of the given series, which may be in any order. */
  ofSeries(series: readonly Series[]): KnownSeriesList {
    const blank = series.map(({ name, labels, kind }) => ({ name, labels, kind, value: 0, flags: 0 }));
    const bytes = encodeSamples(blank);
    const id = seriesListIdFrom(bytes);
    return this.withId(id) ?? this.#keep(id, bytes);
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
    return seriesListIdFrom(bytes) === id ? this.#keep(id, new Uint8Array(bytes)) : undefined;
  }

  #keep(id: string, bytes: Uint8Array): KnownSeriesList {
    const seriesList = new KnownSeriesList(id, bytes);
    this.#byId.set(seriesList.id, seriesList);
    this.#seriesListsBytes += sizeOf(seriesList);
    for (const eldest of this.#byId.values()) {
      if (this.#seriesListsBytes <= seriesListsBytesMax) break;
      this.#byId.delete(eldest.id);
      this.#seriesListsBytes -= sizeOf(eldest);
    }
    return seriesList;
  }
}

/** Estimated size of a series list. */
function sizeOf({ frame }: KnownSeriesList): number {
  return 256 + frame.bytes.length + 12 * frame.length;
}
