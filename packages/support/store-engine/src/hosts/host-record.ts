import {
  compareSamples,
  decodeSamples,
  type Kind,
  type Label,
  type Sample,
  type Series,
  type SeriesColumn,
  seriesKey,
} from "@mon/store";
import {
  beginsWithInstance,
  type Catalogue,
  encodeSamples,
  endsSeries,
  type HostOutline,
  type HostState,
  hasInstance,
  isOldEnough,
  type LatestSample,
  lastSampleOf,
  type RetiredOutline,
  RetiredSeries,
  type RetirementAges,
  type SeriesCounts,
} from "@mon/store/internal";
import { getInteger, hostKey, putInteger, space, viewOf } from "../database/key.ts";
import { jsonOfPayload, jsonPayload } from "../database/record.ts";
import { free } from "../memory.ts";
import { RecordDecoder } from "./record-decoder.ts";

/** Samples of one timestamp. */
interface Instant {
  readonly timestampMs: number;
  readonly bytes: Uint8Array;
}

/**
 * The payload of a host's `l` record: when it was last seen, its series lists with their newest fragments, and the other last
 * values by timestamp. All samples have the kinds of their series, so the series can be read from here alone.
 *
 * If series have retired, empty entries describe them, and the last values of the unchecked series follow those.
 */
export function encodeHostState(host: HostState): Uint8Array {
  const ofItsKind = (sample: Sample): Sample => ({ ...sample, kind: host.series.kindOf(sample) });
  const { unlistedLatest } = host;
  const unlisted =
    unlistedLatest.size === 0 ? [] : Map.groupBy(unlistedLatest.values(), (sample) => sample.timestampMs);
  // `bytes` is built at each access.
  const instants: Instant[] = host.seriesLists.map(({ timestampMs, bytes }) => ({ timestampMs, bytes }));
  for (const [timestampMs, samples] of unlisted) {
    instants.push({ timestampMs, bytes: encodeSamples(samples) });
  }
  const { retired } = host;
  const scraped = [...(host.dictionary?.fragments(retired?.unchecked) ?? [])];
  for (const fragment of scraped) if (!fragment.isApart) instants.push(fragment);
  if (retired !== undefined) instants.push(...encodeRetired(retired));
  for (const fragment of scraped) if (fragment.isApart) instants.push(fragment);
  if (host.series.hasMixedKinds)
    for (const [i, { timestampMs, bytes }] of instants.entries())
      if (bytes.length > 0)
        instants[i] = { timestampMs, bytes: encodeSamples(decodeSamples(bytes).map(ofItsKind)) };
  const bytes = Buffer.allocUnsafe(instants.reduce((size, instant) => size + 12 + instant.bytes.length, 12));
  const view = viewOf(bytes);
  putInteger(view, 0, host.lastSeenMs);
  view.setUint32(8, host.seriesLists.length);
  let position = 12;
  for (const instant of instants) {
    putInteger(view, position, instant.timestampMs);
    view.setUint32(position + 8, instant.bytes.length);
    bytes.set(instant.bytes, position + 12);
    position += 12 + instant.bytes.length;
  }
  // Smaller fragments may be in Node's shared pool.
  if (scraped.reduce((size, one) => size + one.bytes.length, 0) >= Buffer.poolSize)
    free(scraped[0]!.bytes.buffer);
  return bytes;
}

/**
 * Encodes retired series as the timestamps of three entries without samples, which earlier releases skip. Those take the oldest
 * timestamp for that of a last value, so the other numbers are added to the watermark.
 */
function encodeRetired({ untilMs, oldestMs, count, isExact }: RetiredOutline): Instant[] {
  const offsets = [0, untilMs - oldestMs, 2 * count + (isExact ? 0 : 1)];
  return offsets.map((offset) => ({ timestampMs: untilMs + offset, bytes: new Uint8Array(0) }));
}

function decodeRetired(instants: readonly Instant[]): RetiredOutline | undefined {
  const [untilMs, span, count] = instants
    .filter(({ bytes }) => bytes.length === 0)
    .map((one) => one.timestampMs);
  if (untilMs === undefined || span === undefined || count === undefined) return undefined;
  const doubled = count - untilMs;
  return {
    untilMs,
    oldestMs: untilMs - (span - untilMs),
    count: Math.floor(doubled / 2),
    isExact: doubled % 2 === 0,
  };
}

/** Loads the output of {@link encodeHostState} into a catalogue that has no last values of the host yet. */
export function restoreHostState(catalogue: Catalogue, hostId: string, payload: Uint8Array): void {
  const host = catalogue.ensureHost(hostId);
  const view = viewOf(payload);
  host.lastSeenMs = Math.max(host.lastSeenMs, getInteger(view, 0));
  host.firstSeenMs = Number.NEGATIVE_INFINITY;
  let listsLeft = view.getUint32(8);
  const instants = [...instantsOf(payload)];
  const retired = decodeRetired(instants);
  const decoder = new RecordDecoder();
  const decode = (bytes: Uint8Array): Sample[] => decoder.decode(bytes);
  for (const { timestampMs, bytes } of instants) {
    const isList = listsLeft-- > 0;
    if (bytes.length === 0) {
      // From here on, the catalogue notes new series as unchecked.
      if (retired !== undefined) catalogue.retired.set(hostId, new RetiredSeries(retired));
    } else if (beginsWithInstance(bytes) || host.retired !== undefined)
      catalogue.admitBySeries({ hostId, timestampMs, bytes, idHigh: 0, idLow: 0 }, false, { decode });
    else if (isList) catalogue.addSeriesList(host, timestampMs, bytes);
    else {
      for (const sample of decode(bytes)) {
        catalogue.addSeries(host, sample);
        foldLatest(host, { ...sample, timestampMs });
      }
    }
  }
}

/** What the output of {@link encodeHostState} says of a host. */
export interface StoredOutline extends Omit<HostOutline, "series"> {
  readonly series: readonly Series[];
  readonly ended: SeriesCounts;
  readonly retired: RetiredOutline | undefined;
  /** Counts the series that are old enough to retire. */
  readonly countRetirable: (ages: RetirementAges) => number;
}

export function outlineOf(hostId: string, payload: Uint8Array): StoredOutline {
  const lastSeenMs = getInteger(viewOf(payload), 0);
  const entries = [...instantsOf(payload)];
  const instants = entries.filter(({ bytes }) => bytes.length > 0);
  const oldestMs = instants.reduce((oldest, { timestampMs }) => Math.min(oldest, timestampMs), lastSeenMs);
  const last = lastValuesOf(instants);
  const gone = last.filter(({ sample: { nan }, timestampMs }) =>
    endsSeries(lastSeenMs + 1, timestampMs, nan?.high, nan?.low),
  );
  const ended = { size: gone.length, withInstance: gone.filter(({ sample }) => hasInstance(sample)).length };
  const series = last.map(({ sample }) => sample);
  const countRetirable = (ages: RetirementAges): number =>
    gone.filter(
      ({ sample, timestampMs }) =>
        hasInstance(sample) &&
        isOldEnough(ages, lastSeenMs + 1, timestampMs, sample.nan?.high, sample.nan?.low),
    ).length;
  const retired = decodeRetired(entries);
  const firstSeenMs = Number.NEGATIVE_INFINITY;
  return { hostId, lastSeenMs, firstSeenMs, oldestMs, series, ended, retired, countRetirable };
}

/** Returns one last value for each series. A series may be in several entries. */
function lastValuesOf(instants: readonly Instant[]): { sample: Sample; timestampMs: number }[] {
  const decoder = new RecordDecoder();
  const last: { sample: Sample; timestampMs: number }[] = [];
  /** The places in `last`, by name and by the array that the decoder shares among equal labels. */
  const places = new Map<string, Map<readonly Label[], number>>();
  for (const { timestampMs, bytes } of instants.toSorted((a, b) => a.timestampMs - b.timestampMs)) {
    for (const sample of decoder.decode(bytes)) {
      const ofName = places.get(sample.name) ?? new Map<readonly Label[], number>();
      const place = ofName.get(sample.labels) ?? last.length;
      places.set(sample.name, ofName.set(sample.labels, place));
      last[place] = { sample, timestampMs };
    }
  }
  return last;
}

function* instantsOf(payload: Uint8Array): Generator<Instant> {
  const view = viewOf(payload);
  for (let position = 12; position < payload.length; ) {
    const end = position + 12 + view.getUint32(position + 8);
    yield { timestampMs: getInteger(view, position), bytes: payload.subarray(position + 12, end) };
    position = end;
  }
}

/** Sets the last value of a series, unless the host has a newer one outside its lists and its dictionary. */
function foldLatest(host: HostState, sample: LatestSample): void {
  const key = seriesKey(sample);
  const known = host.unlistedLatest.get(key);
  if (known === undefined || (sample.timestampMs - known.timestampMs || compareSamples(sample, known)) > 0)
    host.setUnlisted(key, sample);
}

/**
 * Updates a series' last value with the last sample of a column, if that is newer. A scraped series enters the host's dictionary, as it
 * does with a write. A value outside it takes several times the memory, which the limit for hosts does not count.
 */
export function noteLastValues(catalogue: Catalogue, host: HostState, column: SeriesColumn): void {
  if (column.timestampsMs.length === 0) return;
  const sample = lastSampleOf(column);
  const { timestampMs } = sample;
  host.lastSeenMs = Math.max(host.lastSeenMs, timestampMs);
  if (hasInstance(sample)) {
    const fragment = {
      hostId: host.hostId,
      timestampMs,
      bytes: encodeSamples([sample]),
      idHigh: 0,
      idLow: 0,
    };
    catalogue.admitBySeries(fragment, false, { decode: () => [sample] });
  } else foldLatest(host, sample);
}

/** The key of a series' `c` record. */
export function catalogueKey(hostId: string, key: string): Uint8Array {
  return hostKey(space.catalogue, hostId, key);
}

type SeriesRecord = [name: string, labels: [name: string, value: string][], kind: Kind];

/** The payload of a series' `c` record. */
export function encodeSeries({ name, labels, kind }: Series): Uint8Array {
  const record: SeriesRecord = [name, labels.map((label) => [label.name, label.value]), kind];
  return jsonPayload(record);
}

/** Adds a series of a `c` record to a catalogue. */
export function restoreSeries(catalogue: Catalogue, host: HostState, payload: Uint8Array): void {
  const [name, labels, kind] = jsonOfPayload<SeriesRecord>(payload);
  const series = { name, labels: labels.map(([label, value]) => ({ name: label, value })), kind };
  catalogue.addSeries(host, series);
}
