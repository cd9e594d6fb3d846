import type { Kind, Series } from "@mon/store";
import type { SeriesParts } from "../segments/part-joiner.ts";
import { compareIds, keyOfId, type SeriesId, seriesIdOf } from "../segments/series-id.ts";
import type { ReadCaches } from "./read-caches.ts";
import { type NamedSeries, namedSeries, SeriesListIndex } from "./series-list-index.ts";

/** A wanted series, and the parts found for it in the current slice. It is unrelated to the hash slots of Redis. */
export interface Slot extends NamedSeries, SeriesParts {}

/** The wanted series of one series list. */
export interface Picks {
  /** The number of series in the list. */
  readonly length: number;
  /** The wanted series, sorted by `place`, which is their index in the list. */
  readonly picks: readonly { readonly slot: Slot; readonly place: number; readonly kind: Kind }[];
}

/** The series of one host that a read wants. */
export interface WantedSeries {
  /** The wanted series that are known so far. */
  readonly slots: readonly Slot[];
  /** All wanted series, sorted by id; undefined if they have to be chosen from the stored series lists. */
  readonly sorted: readonly Slot[] | undefined;
  /** Returns undefined if the series is not wanted. */
  slotOf(series: Series): Slot | undefined;
  /** Returns undefined if the list is not cached. It then has to be fetched, and passed to {@link learn}. */
  picksOf(seriesListId: string): Picks | undefined;
  learn(seriesListId: string, list: Uint8Array): Picks;
}

/** The estimated size of a cache entry without its series, and that of a decoded series without its strings. */
const entryBytes = 256;
const namedSeriesBytes = 200;

/** Wanted series that were already selected from the catalogue. They are found by id, so no names need to be decoded. */
export class SelectedSeries implements WantedSeries {
  readonly slots: readonly Slot[];
  readonly sorted: readonly Slot[];
  readonly #caches: ReadCaches;
  #names: ReadonlySet<string> | undefined;
  #byId: ReadonlyMap<string, Slot> | undefined;

  constructor(series: readonly Series[], caches: ReadCaches) {
    this.slots = series.map((one) => emptySlot(one, seriesIdOf(one)));
    this.sorted = this.slots.length === 1 ? this.slots : this.slots.toSorted(compareIds);
    this.#caches = caches;
  }

  slotOf(series: Series): Slot | undefined {
    // Comparing the name saves computing the id of most series.
    this.#names ??= new Set(this.slots.map((slot) => slot.series.name));
    if (!this.#names.has(series.name)) return undefined;
    this.#byId ??= new Map(this.slots.map((slot) => [keyOfId(slot), slot]));
    return this.#byId.get(keyOfId(seriesIdOf(series)));
  }

  picksOf(seriesListId: string): Picks | undefined {
    const index = this.#caches.indexes.get(seriesListId);
    return index && this.#pick(index);
  }

  learn(seriesListId: string, list: Uint8Array): Picks {
    const index = new SeriesListIndex(list);
    this.#caches.indexes.set(seriesListId, index, entryBytes + 16 * index.length);
    return this.#pick(index);
  }

  #pick(index: SeriesListIndex): Picks {
    const picks: Picks["picks"][number][] = [];
    for (const slot of this.slots) {
      const found = index.find(slot);
      if (found !== undefined) picks.push({ slot, place: found.place, kind: found.kind });
    }
    return { length: index.length, picks: picks.sort((a, b) => a.place - b.place) };
  }
}

/** Wanted series that are defined by a predicate, which is called once for each series. */
export class MatchingSeries implements WantedSeries {
  readonly slots: Slot[] = [];
  readonly sorted: undefined = undefined;
  readonly #wants: (series: Series) => boolean;
  readonly #caches: ReadCaches;
  /** The slot of each series seen so far; undefined if the predicate rejected it. */
  readonly #byId = new Map<string, Slot | undefined>();
  readonly #picks = new Map<string, Picks>();

  constructor(wants: (series: Series) => boolean, caches: ReadCaches) {
    this.#wants = wants;
    this.#caches = caches;
  }

  slotOf(series: Series): Slot | undefined {
    return this.#slotOf(series, seriesIdOf(series));
  }

  picksOf(seriesListId: string): Picks | undefined {
    const known = this.#picks.get(seriesListId);
    if (known !== undefined) return known;
    const named = this.#caches.names.get(seriesListId);
    return named && this.#pick(seriesListId, named);
  }

  learn(seriesListId: string, list: Uint8Array): Picks {
    const named = namedSeries(list);
    this.#caches.names.set(
      seriesListId,
      named,
      entryBytes + 2 * list.length + namedSeriesBytes * named.length,
    );
    return this.#pick(seriesListId, named);
  }

  #pick(seriesListId: string, named: readonly NamedSeries[]): Picks {
    const picks: Picks["picks"][number][] = [];
    for (const [place, one] of named.entries()) {
      const slot = this.#slotOf(one.series, one);
      if (slot !== undefined) picks.push({ slot, place, kind: one.series.kind });
    }
    const result = { length: named.length, picks };
    this.#picks.set(seriesListId, result);
    return result;
  }

  #slotOf(series: Series, id: SeriesId): Slot | undefined {
    const key = keyOfId(id);
    if (this.#byId.has(key)) return this.#byId.get(key);
    const slot = this.#wants(series) ? emptySlot(series, id) : undefined;
    this.#byId.set(key, slot);
    if (slot !== undefined) this.slots.push(slot);
    return slot;
  }
}

function emptySlot(series: Series, { high, low }: SeriesId): Slot {
  return { high, low, series, pages: [], decoded: [] };
}
