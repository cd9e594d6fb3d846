import {
  compareSamples,
  decodeSamples,
  encodeSamples,
  type Kind,
  type LatestSample,
  type Sample,
  type Series,
  type SeriesColumn,
  seriesKey,
} from "@mon/store";
import {
  beginsWithInstance,
  type Catalogue,
  endsSeries,
  type HostOutline,
  type HostState,
  hasInstance,
  lastSampleOf,
  type SeriesCounts,
} from "@mon/store/driver";
import { getInteger, hostKey, putInteger, space, viewOf } from "../database/key.ts";
import { jsonOfPayload, jsonPayload } from "../database/record.ts";
import { free } from "../memory.ts";

/** Samples of one timestamp. */
interface Instant {
  readonly timestampMs: number;
  bytes: Uint8Array;
}

/**
 * The payload of a host's `l` record: when it was last seen, its series lists with their newest fragments, and the other last
 * values by timestamp. All samples have the kinds of their series, so the series can be read from here alone.
 */
export function encodeHostState(host: HostState): Uint8Array {
  const ofItsKind = (sample: Sample): Sample => ({ ...sample, kind: host.series.kindOf(sample) });
  const unlisted = Map.groupBy(host.unlistedLatest.values(), (sample) => sample.timestampMs);
  // `bytes` is built at each access.
  const instants: Instant[] = host.seriesLists.map(({ timestampMs, bytes }) => ({ timestampMs, bytes }));
  for (const [timestampMs, samples] of unlisted) {
    instants.push({ timestampMs, bytes: encodeSamples(samples) });
  }
  const scraped = [...(host.dictionary?.fragments() ?? [])];
  for (const fragment of scraped) instants.push({ ...fragment });
  if (host.series.hasMixedKinds)
    for (const instant of instants)
      instant.bytes = encodeSamples(decodeSamples(instant.bytes).map(ofItsKind));
  const bytes = new Uint8Array(instants.reduce((size, instant) => size + 12 + instant.bytes.length, 12));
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
  if (scraped.length > 0) free(scraped[0]!.bytes.buffer);
  return bytes;
}

/** Loads the output of {@link encodeHostState} into a catalogue that has no last values of the host yet. */
export function restoreHostState(catalogue: Catalogue, hostId: string, payload: Uint8Array): void {
  const host = catalogue.ensureHost(hostId);
  const view = viewOf(payload);
  host.lastSeenMs = Math.max(host.lastSeenMs, getInteger(view, 0));
  host.firstSeenMs = Number.NEGATIVE_INFINITY;
  let listsLeft = view.getUint32(8);
  for (const { timestampMs, bytes } of instantsOf(payload)) {
    const isList = listsLeft-- > 0;
    if (beginsWithInstance(bytes))
      catalogue.admitBySeries({ hostId, timestampMs, bytes, idHigh: 0, idLow: 0 }, false);
    else if (isList) catalogue.addSeriesList(host, timestampMs, bytes);
    else for (const sample of decodeSamples(bytes)) setLatest(host, { ...sample, timestampMs });
  }
}

/** Returns a host's outline and series from the output of {@link encodeHostState}. */
export function outlineOf(
  hostId: string,
  payload: Uint8Array,
): Omit<HostOutline, "series"> & { readonly series: readonly Series[]; readonly ended: SeriesCounts } {
  const lastSeenMs = getInteger(viewOf(payload), 0);
  const instants = [...instantsOf(payload)];
  const oldestMs = instants.reduce((oldest, { timestampMs }) => Math.min(oldest, timestampMs), lastSeenMs);
  const samples = instants
    .sort((a, b) => a.timestampMs - b.timestampMs)
    .flatMap(({ timestampMs, bytes }) => decodeSamples(bytes).map((sample) => ({ sample, timestampMs })));
  const last =
    instants.length === 1
      ? samples
      : [...new Map(samples.map((one) => [seriesKey(one.sample), one])).values()];
  const gone = last.filter(({ sample: { nan }, timestampMs }) =>
    endsSeries(lastSeenMs + 1, timestampMs, nan?.high, nan?.low),
  );
  const ended = { size: gone.length, withInstance: gone.filter(({ sample }) => hasInstance(sample)).length };
  const series = last.map(({ sample }) => sample);
  return { hostId, lastSeenMs, firstSeenMs: Number.NEGATIVE_INFINITY, oldestMs, series, ended };
}

function* instantsOf(payload: Uint8Array): Generator<Instant> {
  const view = viewOf(payload);
  for (let position = 12; position < payload.length; ) {
    const end = position + 12 + view.getUint32(position + 8);
    yield { timestampMs: getInteger(view, position), bytes: payload.subarray(position + 12, end) };
    position = end;
  }
}

function setLatest(host: HostState, sample: LatestSample): void {
  host.unlistedLatest.set(seriesKey(sample), sample);
}

/** Updates a series' last value with the last sample of a column, if that is newer. */
export function noteLastValues(host: HostState, column: SeriesColumn): void {
  if (column.timestampsMs.length === 0) return;
  const sample = lastSampleOf(column);
  const { timestampMs } = sample;
  host.lastSeenMs = Math.max(host.lastSeenMs, timestampMs);
  const known = host.unlistedLatest.get(seriesKey(sample));
  const isNewer =
    known === undefined ||
    timestampMs > known.timestampMs ||
    (timestampMs === known.timestampMs && compareSamples(sample, known) > 0);
  if (isNewer) setLatest(host, sample);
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
