import type { HostSeries, Kind, Series } from "@mon/store";
import type { SeriesParts } from "../segments/part-joiner.ts";
import {
  compareIds,
  decodeSeries,
  keyOfId,
  listedSeries,
  type SeriesId,
  seriesIdOf,
} from "../segments/series-id.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import type { ReadCaches } from "./read-caches.ts";
import { SeriesListIndex } from "./series-list-index.ts";

/** A wanted series, and the parts found for it in the current slice. It is unrelated to the hash slots of Redis. */
export interface Slot extends SeriesId, SeriesParts {
  readonly series: Series;
}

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
  /** Identifies the host and its wanted series, if they are known in advance and few enough for their pages to be cached. */
  readonly key?: string | undefined;
  /** Returns undefined if the series is not wanted. */
  slotOf(series: Series): Slot | undefined;
  /** Returns undefined if the list is not cached. It then has to be fetched, and passed to {@link learn}. */
  picksOf(seriesListId: string): Picks | undefined;
  learn(seriesListId: string, list: Uint8Array): Picks;
}

/** The estimated size of a cache entry without its series. */
const entryBytes = 256;
/** The most series of one host whose pages are cached together. */
const cachedSeriesMax = 64;
/** A binary search among the selected series costs about this many lookups in the index of a list. */
const searchCost = 4;

/** The ids of a host's selected series, their indexes in order of id, and {@link WantedSeries.key}. */
interface Identified {
  readonly ids: readonly SeriesId[];
  readonly order: readonly number[];
  readonly key: string | undefined;
}

/** A repeated selector gives the same objects again. */
const identified = new WeakMap<HostSeries, Identified>();

function identify(host: HostSeries): Identified {
  const ids = host.series.map(seriesIdOf);
  const order = [...ids.keys()].sort((a, b) => compareIds(ids[a]!, ids[b]!));
  const key = ids.length > cachedSeriesMax ? undefined : [`${host.hostId} `, ...ids.map(keyOfId)].join("");
  const result = { ids, order, key };
  identified.set(host, result);
  return result;
}

/** Wanted series that were already selected from the catalogue. They are found by id, so no names need to be decoded. */
export class SelectedSeries implements WantedSeries {
  readonly slots: readonly Slot[];
  readonly sorted: readonly Slot[];
  readonly key: string | undefined;
  readonly #caches: ReadCaches;
  readonly #seriesLists: KnownSeriesLists | undefined;
  readonly #picks = new Map<string, Picks>();
  #names: ReadonlySet<string> | undefined;
  #byId: ReadonlyMap<string, Slot> | undefined;

  /** @param seriesLists - the lists that this process has written or loaded, which need not be fetched */
  constructor(host: HostSeries, caches: ReadCaches, seriesLists?: KnownSeriesLists) {
    const { ids, order, key } = identified.get(host) ?? identify(host);
    this.slots = host.series.map((one, i) => emptySlot(one, ids[i]!));
    this.sorted = order.map((i) => this.slots[i]!);
    this.key = key;
    this.#seriesLists = seriesLists;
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
    const known = this.#picks.get(seriesListId);
    if (known !== undefined) return known;
    const index = this.#caches.indexes.get(seriesListId);
    if (index !== undefined) return this.#pick(seriesListId, index);
    const list = this.#seriesLists?.withId(seriesListId);
    return list && this.learn(seriesListId, list.frame.bytes);
  }

  learn(seriesListId: string, list: Uint8Array): Picks {
    // A concurrent query may have indexed the list while this one was fetching it.
    const index = this.#caches.indexes.get(seriesListId) ?? new SeriesListIndex(list);
    this.#caches.indexes.set(seriesListId, index, entryBytes + index.bytes);
    return this.#pick(seriesListId, index);
  }

  #pick(seriesListId: string, index: SeriesListIndex): Picks {
    const picks: Picks["picks"][number][] = [];
    // A host with pods has thousands of short lists, and most of its selected series may have ended.
    if (searchCost * index.length < this.slots.length)
      index.visit((high, low, place, kind) => {
        const slot = withId(this.sorted, high, low);
        if (slot !== undefined) picks.push({ slot, place, kind });
      });
    else
      for (const slot of this.slots) {
        const found = index.find(slot);
        if (found !== undefined) picks.push({ slot, place: found.place, kind: found.kind });
      }
    // The catalogue and the list nearly always have the same order.
    if (picks.some(({ place }, i) => i > 0 && place < picks[i - 1]!.place))
      picks.sort((a, b) => a.place - b.place);
    const result = { length: index.length, picks };
    this.#picks.set(seriesListId, result);
    return result;
  }
}

/** Wanted series that are defined by a predicate, which is called once for each series. */
export class MatchingSeries implements WantedSeries {
  readonly slots: Slot[] = [];
  readonly sorted: undefined = undefined;
  readonly #wants: (series: Series) => boolean;
  /** The slot of each series seen so far; undefined if the predicate rejected it. */
  readonly #byId = new Map<string, Slot | undefined>();
  readonly #picks = new Map<string, Picks>();

  constructor(wants: (series: Series) => boolean) {
    this.#wants = wants;
  }

  slotOf(series: Series): Slot | undefined {
    return this.#slotOf(seriesIdOf(series), () => series);
  }

  picksOf(seriesListId: string): Picks | undefined {
    return this.#picks.get(seriesListId);
  }

  learn(seriesListId: string, list: Uint8Array): Picks {
    const listed = listedSeries(list);
    const picks = listed.flatMap((one, place) => {
      const slot = this.#slotOf(one, () => decodeSeries(one.bytes));
      return slot === undefined ? [] : [{ slot, place, kind: one.kind }];
    });
    const result = { length: listed.length, picks };
    this.#picks.set(seriesListId, result);
    return result;
  }

  #slotOf(id: SeriesId, decode: () => Series): Slot | undefined {
    const key = keyOfId(id);
    if (this.#byId.has(key)) return this.#byId.get(key);
    const series = decode();
    const slot = this.#wants(series) ? emptySlot(series, id) : undefined;
    this.#byId.set(key, slot);
    if (slot !== undefined) this.slots.push(slot);
    return slot;
  }
}

function withId(sorted: readonly Slot[], high: number, low: number): Slot | undefined {
  for (let from = 0, to = sorted.length; from < to; ) {
    const middle = (from + to) >>> 1;
    const slot = sorted[middle]!;
    const order = slot.high - high || slot.low - low;
    if (order === 0) return slot;
    if (order < 0) from = middle + 1;
    else to = middle;
  }
  return undefined;
}

function emptySlot(series: Series, { high, low }: SeriesId): Slot {
  return { high, low, series, pages: [], decoded: [] };
}
