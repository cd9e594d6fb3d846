import { StoreError } from "@mon/store";
import {
  beginsWithInstance,
  Catalogue,
  fieldEnd,
  type HostArchive,
  type HostState,
  type StoredSeries,
} from "@mon/store/internal";
import { seriesOfEntry } from "../keys/series-entry.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf } from "./ask.ts";
import { type HostRecord, lastSeenOf, readHostRecord, seriesListOf } from "./host-record.ts";
import { readHashes, withPointers } from "./latest-pointers.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/** Everything that Redis stores about a host except its samples. */
export interface StoredHost {
  readonly hostId: string;
  /** The host's hash. Its version is empty if the host does not exist. */
  readonly record: HostRecord;
  /** The entries of its series. */
  readonly series: readonly Uint8Array[];
}

/** The maximum number of a host's series lists that an update reuses. With more, decoding is faster than searching them. */
const seriesListsKept = 32;

/** Reads evicted hosts from Redis for a single query, without caching them. */
export class StoredHosts implements HostArchive {
  readonly #deps: BucketDeps;

  constructor(deps: BucketDeps) {
    this.#deps = deps;
  }

  async read(hostIds: readonly string[]): Promise<Catalogue> {
    const catalogue = new Catalogue();
    for (const stored of await readStoredHosts(this.#deps, hostIds)) {
      if (stored.record.version !== "") takeHost(catalogue, stored);
    }
    return catalogue;
  }

  /** Returns only the series whose stored bytes contain all of `texts`. No other series can match the query. */
  async seriesOf(hostIds: readonly string[], texts: readonly string[]): Promise<Iterable<StoredSeries>> {
    const { servers, keys } = this.#deps;
    const replies = await ask(
      servers,
      hostIds.map((hostId) => ({
        slot: slotOf(hostId),
        encode: (commands) => commands.begin(2).text("HVALS").text(keys.series(hostId)),
      })),
    );
    const entries = replies.map(([reply]) => bytesOf(reply));
    return seriesWith(texts, hostIds, entries);
  }

  async metadataOf(
    hostIds: readonly string[],
  ): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>> {
    const { servers, keys } = this.#deps;
    const records = await readHashes({ servers, keys }, hostIds);
    return new Map(records.map(({ metadata }, i) => [hostIds[i]!, metadata]));
  }
}

function* seriesWith(
  texts: readonly string[],
  hostIds: readonly string[],
  entries: readonly (readonly Uint8Array[])[],
): Generator<StoredSeries> {
  const wanted = texts.map((text) => Buffer.from(text));
  for (const [i, hostId] of hostIds.entries()) {
    const found = entries[i]!.filter((entry) => {
      const bytes = Buffer.from(entry.buffer, entry.byteOffset, entry.byteLength);
      return wanted.every((text) => bytes.includes(text));
    });
    if (found.length > 0) yield { hostId, series: found.map(seriesOfEntry) };
  }
}

/** Reads hosts in order. It takes one round trip, and two more if some have their newest values in open blocks. */
export async function readStoredHosts(
  deps: BucketDeps,
  hostIds: readonly string[],
): Promise<readonly StoredHost[]> {
  const { servers, keys, seriesLists } = deps;
  const replies = await ask(
    servers,
    hostIds.map((hostId) => ({
      slot: slotOf(hostId),
      // Read the version before the series, so that a change in between causes another read later.
      encode: (commands) =>
        commands
          .begin(2)
          .text("HGETALL")
          .text(keys.host(hostId))
          .begin(2)
          .text("HVALS")
          .text(keys.series(hostId)),
    })),
    { isTransient: true },
  );
  const hosts = hostIds.map((hostId, i) => ({
    hostId,
    record: readHostRecord(bytesOf(replies[i]![0]), seriesLists),
  }));
  const records = await withPointers(deps, hosts);
  return hostIds.map((hostId, i) => ({ hostId, record: records[i]!, series: bytesOf(replies[i]![1]) }));
}

/** Adds the series of a host to its state. */
export function addSeries(catalogue: Catalogue, host: HostState, { series }: StoredHost): void {
  for (const entry of series) {
    // A series that is in the dictionary need not be decoded.
    if (host.dictionary?.find(entry.subarray(1)).isKnown !== true)
      catalogue.addSeries(host, seriesOfEntry(entry));
  }
}

/** Adds a host and its series to a catalogue, and replaces its metadata and newest values there. */
export function takeHost(catalogue: Catalogue, stored: StoredHost): HostState {
  const { hostId, record } = stored;
  const host = catalogue.ensureHost(hostId);
  host.metadata = record.metadata;
  host.seriesLists.length = 0;
  // The slots are kept, so that only new series are decoded. The values are not, because a delete may have removed them.
  host.dictionary?.clearValues();
  host.clearUnlisted();
  updateLatest(catalogue, host, record);
  host.dictionary = host.dictionary?.since(-Number.MAX_VALUE);
  addSeries(catalogue, host, stored);
  return host;
}

/** Updates a host's newest values. O(bytes), however many series lists there are: some programs send each series in a report of its own. */
export function updateLatest(catalogue: Catalogue, host: HostState, record: HostRecord): void {
  host.lastSeenMs = lastSeenOf(record) ?? 0;
  if (host.seriesLists.length > seriesListsKept) host.seriesLists.length = 0;
  const kept = host.seriesLists.slice();
  const taken = new Map<string, HostState["seriesLists"][number]>();
  for (const latest of record.latestFragments) {
    const { timestampMs, bytes, isOmitted } = latest;
    if (isOmitted) continue;
    try {
      // No other host shares the series lists of a scrape, and they overlap, so the host's dictionary is smaller and faster.
      if (beginsWithInstance(bytes)) {
        addScrape(catalogue, host, timestampMs, bytes);
        continue;
      }
      const id = seriesListOf(latest);
      if (taken.get(id)?.update(latest) === true) continue;
      taken.set(
        id,
        kept.find((one) => one.update(latest)) ?? catalogue.addSeriesList(host, timestampMs, bytes),
      );
    } catch (error) {
      // Range reads that cover a damaged fragment report it.
      if (!(error instanceof StoreError)) throw error;
    }
  }
}

function addScrape(catalogue: Catalogue, host: HostState, timestampMs: number, bytes: Uint8Array): void {
  const add = (samples: Uint8Array): unknown =>
    catalogue.admitBySeries({ hostId: host.hostId, timestampMs, bytes: samples, idHigh: 0, idLow: 0 }, false);
  host.firstSeenMs = Number.NEGATIVE_INFINITY;
  const found = host.dictionary?.find(bytes);
  if (found?.isKnown === true) {
    found.dictionary.update(found, timestampMs);
    return;
  }
  // The catalogue decodes a whole fragment if any of its series is new, so a few new ones are added separately.
  const added: Uint8Array[] = [];
  for (let i = 0, start = 0; i < (found?.count ?? 0); i++, start = fieldEnd(bytes, start))
    if (found!.slots[i]! < 0) added.push(bytes.subarray(start, fieldEnd(bytes, start)));
  if (added.length > 0 && added.length < found!.count) add(new Uint8Array(Buffer.concat(added)));
  add(bytes);
}
