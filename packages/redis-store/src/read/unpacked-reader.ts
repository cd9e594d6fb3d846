import { blockMs, StoreError } from "@mon/store";
import { ColumnBuilder, type Slabs } from "@mon/store/internal";
import { seriesListField } from "../keys/fragment-field.ts";
import { samplesOfColumn } from "../segments/part-joiner.ts";
import { columnsOfRows, isIntactRow, type ValueRow } from "../segments/value-rows.ts";
import { seriesListIdFrom } from "../series-lists/series-list-id.ts";
import type { CommandWriter } from "../wire/command-writer.ts";
import { compareFragments, type FragmentPlace } from "./fragment-reader.ts";
import { type HostLink, valuesOf } from "./host-link.ts";
import { pickScript } from "./pick-script.ts";
import type { CachedRow, ReadCaches } from "./read-caches.ts";
import type { Picks, WantedSeries } from "./wanted-series.ts";

/** Fragments of one bucket, sorted by timestamp: either whole ones, or the values of one series list. */
export interface FragmentRun {
  readonly bucketStartMs: number;
  /** Undefined for whole fragments. */
  readonly seriesListId: string | undefined;
  readonly places: readonly FragmentPlace[];
}

/** The fragments of a run that still existed. */
export interface FetchedRun {
  /** Undefined for whole fragments. */
  readonly picks: Picks | undefined;
  /** Whether Redis has removed the values that are not wanted. */
  readonly isPicked: boolean;
  readonly rows: readonly ValueRow[];
}

/** One command that fetches fragments of a run. */
interface Request extends Omit<FetchedRun, "rows">, Omit<FragmentRun, "seriesListId"> {
  /** Present if the fragments are to be cached: the key, and the other fragments of the run, which the cache already had. */
  readonly cached?: { readonly key: string; readonly rows: readonly CachedRow[] };
}

/** Redis filters the values itself if that saves sending at least 4,096 of them, and at most one in 16 is wanted. */
const picking = { unwantedValuesMin: 4_096, valuesPerWantedMin: 16 } as const;
/** The number of values that one call of the pick script scans, which takes about two milliseconds. */
const valuesPerCall = 131_072;
/** Fragments with this many series are cached. For smaller ones, a copy would cost about as much as fetching them again. */
const cachedSeriesMin = 100;
/** The estimated size of a cached fragment without its bytes. */
const cachedRowBytes = 256;

/** Groups fragments, which must be sorted by timestamp, by bucket and series list. */
export function runsOf(places: readonly FragmentPlace[]): FragmentRun[] {
  if (places.length === 0) return [];
  const { bucketStartMs, seriesListId } = places[0]!;
  if (places.every((place) => place.bucketStartMs === bucketStartMs && place.seriesListId === seriesListId))
    return [{ bucketStartMs, seriesListId, places }];
  const runs = new Map<string, FragmentRun & { readonly places: FragmentPlace[] }>();
  let run: (FragmentRun & { readonly places: FragmentPlace[] }) | undefined;
  for (const place of places) {
    const { bucketStartMs, seriesListId } = place;
    if (run?.bucketStartMs !== bucketStartMs || run.seriesListId !== seriesListId) {
      const key = `${bucketStartMs} ${seriesListId ?? ""}`;
      run = runs.get(key) ?? { bucketStartMs, seriesListId, places: [] };
      runs.set(key, run);
    }
    run.places.push(place);
  }
  return [...runs.values()];
}

/**
 * Fetches the series list of each run of values-only fragments. A list is missing if its fragments have been packed meanwhile, or
 * if they arrived late from a broken link and were never acknowledged.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function fetchSeriesLists(
  link: HostLink,
  runs: readonly FragmentRun[],
): Promise<(Uint8Array | "missing" | "damaged")[]> {
  const replies = await link.each(runs, (commands, { bucketStartMs, seriesListId }) =>
    commands
      .begin(3)
      .text("HGET")
      .text(link.keys.metrics(link.hostId, bucketStartMs))
      .bytes(seriesListField(seriesListId!)),
  );
  return replies.map((list, i) => {
    if (!(list instanceof Uint8Array)) return "missing";
    return seriesListIdFrom(list) === runs[i]!.seriesListId ? list : "damaged";
  });
}

/**
 * Fetches the samples of the wanted series from fragments. It takes one round trip for uncached fragments, and another for uncached
 * series lists. The result is incomplete if some fragments are gone.
 *
 * @param missing - collects a description of anything that cannot be read
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function fetchUnpacked(
  link: HostLink,
  places: readonly FragmentPlace[],
  wanted: WantedSeries,
  missing: string[],
  rowCache?: ReadCaches["rows"],
): Promise<{ readonly runs: FetchedRun[]; readonly isComplete: boolean }> {
  const runs: FetchedRun[] = [];
  const requests: Request[] = [];
  const plan = (run: FragmentRun, picks: Picks | undefined): void => {
    const cache = picks !== undefined && picks.length >= cachedSeriesMin ? rowCache : undefined;
    const key = `${run.seriesListId}${link.hostId} ${Math.floor(run.bucketStartMs / blockMs)}`;
    const { rows, rest } = splitCached(run.places, cache?.get(key) ?? []);
    const own = requestsFor(run.bucketStartMs, rest, picks);
    if (cache !== undefined && own[0]?.isPicked === false) own[0] = { ...own[0], cached: { key, rows } };
    else if (rows.length > 0) runs.push({ picks, isPicked: false, rows });
    requests.push(...own);
  };
  const unknown: FragmentRun[] = [];
  for (const run of runsOf(places)) {
    const picks = run.seriesListId === undefined ? undefined : wanted.picksOf(run.seriesListId);
    if (run.seriesListId !== undefined && picks === undefined) unknown.push(run);
    else plan(run, picks);
  }
  let isComplete = true;
  if (unknown.length > 0 || requests.some(({ picks }) => picks === undefined)) await link.mayFetchAll();
  if (unknown.length > 0) {
    for (const [i, list] of (await fetchSeriesLists(link, unknown)).entries()) {
      const run = unknown[i]!;
      if (list instanceof Uint8Array) plan(run, wanted.learn(run.seriesListId!, list));
      else if (list === "missing") isComplete = false;
      else missing.push(`a fragment at ${run.places[0]!.timestampMs}: its series list does not match its id`);
    }
  }
  if (requests.length === 0) return { runs, isComplete };
  const replies = await link.each(requests, (commands, request) => encodeRequest(commands, link, request));
  for (const [i, request] of requests.entries()) {
    const { picks, isPicked, cached } = request;
    const values = valuesOf(replies[i]);
    if (values.includes(undefined)) isComplete = false;
    const rows = cached
      ? addToCache(rowCache!, cached, request.places, values)
      : rowsOf(request.places, values);
    runs.push({ picks, isPicked, rows });
  }
  return { runs, isComplete };
}

/** Returns the listed fragments that are cached, and the places of the others. Both arguments are sorted by timestamp and id. */
function splitCached(
  places: readonly FragmentPlace[],
  cached: readonly CachedRow[],
): { readonly rows: CachedRow[]; readonly rest: FragmentPlace[] } {
  const rows: CachedRow[] = [];
  const rest: FragmentPlace[] = [];
  let next = 0;
  for (const place of places) {
    while (next < cached.length && compareFragments(cached[next]!, place) < 0) next++;
    if (next < cached.length && compareFragments(cached[next]!, place) === 0) rows.push(cached[next]!);
    else rest.push(place);
  }
  return { rows, rest };
}

/** Replaces a run's cache entry, which drops the fragments that have been packed. Returns all fragments of the run. */
function addToCache(
  cache: ReadCaches["rows"],
  cached: NonNullable<Request["cached"]>,
  places: readonly FragmentPlace[],
  values: readonly (Uint8Array | undefined)[],
): CachedRow[] {
  const rows = [...cached.rows];
  for (const [i, { timestampMs, idHigh, idLow }] of places.entries()) {
    // The copy keeps the cache from holding on to a whole receive buffer.
    const bytes = values[i]?.slice();
    if (bytes !== undefined) rows.push({ timestampMs, idHigh, idLow, bytes });
  }
  const size = rows.reduce((sum, { bytes }) => sum + cachedRowBytes + bytes.length, cachedRowBytes);
  cache.set(cached.key, rows.sort(compareFragments), size);
  return rows;
}

/** Pairs fragments with their values, and leaves out those that are gone. */
export function rowsOf(
  places: readonly FragmentPlace[],
  values: readonly (Uint8Array | undefined)[],
): ValueRow[] {
  const rows: ValueRow[] = [];
  for (const [i, bytes] of values.entries())
    if (bytes !== undefined) rows.push({ timestampMs: places[i]!.timestampMs, bytes });
  return rows;
}

function requestsFor(
  bucketStartMs: number,
  places: readonly FragmentPlace[],
  picks: Picks | undefined,
): Request[] {
  if (places.length === 0 || picks?.picks.length === 0) return [];
  const isPicked =
    picks !== undefined &&
    picks.picks.length * picking.valuesPerWantedMin <= picks.length &&
    places.length * (picks.length - picks.picks.length) >= picking.unwantedValuesMin;
  if (!isPicked) return [{ bucketStartMs, places, picks, isPicked }];
  const requests: Request[] = [];
  const perCall = Math.ceil(valuesPerCall / picks.length);
  for (let begin = 0; begin < places.length; begin += perCall)
    requests.push({ bucketStartMs, places: places.slice(begin, begin + perCall), picks, isPicked });
  return requests;
}

function encodeRequest(commands: CommandWriter, link: HostLink, request: Request): void {
  const { bucketStartMs, places, picks, isPicked } = request;
  const key = link.keys.metrics(link.hostId, bucketStartMs);
  if (picks !== undefined && isPicked) {
    const wanted = Buffer.allocUnsafe(4 * picks.picks.length);
    for (const [i, { place }] of picks.picks.entries()) wanted.writeUInt32BE(place, 4 * i);
    commands.begin(6 + places.length).text("EVALSHA");
    commands.text(pickScript.sha).text("1").text(key).integer(picks.length).bytes(wanted);
  } else {
    commands.begin(2 + places.length).text("HMGET");
    commands.text(key);
  }
  for (const { field } of places) commands.bytes(field);
}

/**
 * Adds the wanted series of a values-only run to their slots.
 *
 * @param missing - collects a description of each damaged fragment
 */
export function addValues(
  { isPicked, rows }: FetchedRun,
  { length, picks }: Picks,
  missing: string[],
  slabs: Slabs,
): void {
  const rowLength = isPicked ? picks.length : length;
  const intact = rows.filter(({ timestampMs, bytes }) => {
    if (isIntactRow(bytes, rowLength)) return true;
    missing.push(`a fragment at ${timestampMs}: its values do not fit its series list`);
    return false;
  });
  const places = picks.map(({ place }, i) => (isPicked ? i : place));
  for (const { timestampsMs, columns } of columnsOfRows(intact, rowLength, places, slabs)) {
    let i = 0;
    for (const { slot, kind } of picks)
      slot.decoded.push({ kind, timestampsMs, values: columns[i++]!, flags: undefined });
  }
}

/** Decodes whole fragments, and adds the wanted series to their slots. */
export class WholeFragments {
  readonly #wanted: WantedSeries;
  readonly #builder: ColumnBuilder;

  constructor(wanted: WantedSeries) {
    this.#wanted = wanted;
    this.#builder = new ColumnBuilder((series) => wanted.slotOf(series) !== undefined);
  }

  /**
   * Adds a fragment. Fragments must be added in time order.
   *
   * @param missing - collects a description of a damaged fragment
   */
  add({ timestampMs, bytes }: ValueRow, missing: string[]): void {
    try {
      this.#builder.add(timestampMs, bytes);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      missing.push(`a fragment at ${timestampMs}: ${error.message}`);
    }
  }

  /** Adds the collected columns to their slots, and returns the number of conflicts among the fragments. */
  finish(): number {
    for (const column of this.#builder.take())
      this.#wanted.slotOf(column.series)!.decoded.push(samplesOfColumn(column));
    return this.#builder.conflicts;
  }
}
