import { Catalogue, type HostArchive, type HostState, type StoredSeries } from "@mon/store/internal";
import type { Database, Entry } from "../database/database.ts";
import { hostKey, hostOfKey, space } from "../database/key.ts";
import { jsonOfPayload, unseal } from "../database/record.ts";
import { outlineOf, restoreHostState, restoreSeries } from "./host-record.ts";

export interface StoredHostsDeps {
  readonly database: Database;
  readonly now: () => number;
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
}

/** Loads a host's stored records into its state in a catalogue. */
export type Fill = (catalogue: Catalogue, host: HostState) => void;

/** After skipping this many records of other hosts, it is cheaper to start a new scan at the next wanted host. */
const passedMax = 32;
/** The system's page cache has the tables. LevelDB's own cache would fill with hosts that have left, and never shrinks. */
const uncached = { fillCache: false } as const;

/** Yields the series in hosts' `l` records, and skips the records that do not contain all of `texts`. */
function* withTexts(
  latest: ReadonlyMap<string, readonly Uint8Array[]>,
  texts: readonly string[],
): Generator<StoredSeries, void> {
  const wanted = texts.map((text) => Buffer.from(text));
  for (const [hostId, [payload]] of latest) {
    const bytes = Buffer.from(payload!.buffer, payload!.byteOffset, payload!.byteLength);
    if (wanted.every((text) => bytes.includes(text)))
      yield { hostId, series: outlineOf(hostId, payload!).series };
  }
}

/** Reads the series, last values and metadata of evicted hosts from LevelDB. */
export class StoredHosts implements HostArchive {
  readonly #deps: StoredHostsDeps;

  constructor(deps: StoredHostsDeps) {
    this.#deps = deps;
  }

  async read(hostIds: readonly string[]): Promise<Catalogue> {
    const catalogue = new Catalogue();
    for (const [hostId, fill] of await this.fillsOf(hostIds)) fill(catalogue, catalogue.ensureHost(hostId));
    return catalogue;
  }

  /** Reads the series from each host's record of last values, which saves reading one record for each series. */
  async seriesOf(hostIds: readonly string[], texts: readonly string[]): Promise<Iterable<StoredSeries>> {
    const latest = await this.#payloadsOf(space.latest, [...new Set(hostIds)].sort());
    return withTexts(latest, texts);
  }

  /** Reads hosts, and returns for each a function that loads it into a catalogue. Hosts without records are omitted. */
  async fillsOf(hostIds: readonly string[]): Promise<Map<string, Fill>> {
    const ordered = [...new Set(hostIds)].sort();
    const [series, metadata, described, latest] = await Promise.all(
      [space.catalogue, space.metadata, space.described, space.latest].map((first) =>
        this.#payloadsOf(first, ordered),
      ),
    );
    const fills = new Map<string, Fill>();
    for (const hostId of ordered) {
      const records = [series, metadata, described, latest].map((payloads) => payloads!.get(hostId) ?? []);
      if (records.every(({ length }) => length === 0)) continue;
      fills.set(hostId, (catalogue, host) => this.#fill(catalogue, host, records));
    }
    return fills;
  }

  #fill(catalogue: Catalogue, host: HostState, records: readonly (readonly Uint8Array[])[]): void {
    const [series = [], [metadata] = [], [described] = [], [latest] = []] = records;
    for (const payload of series) restoreSeries(catalogue, host, payload);
    // Older stores did not record when metadata was set, so the default is now.
    if (metadata !== undefined) host.describe(jsonOfPayload(metadata), this.#deps.now());
    if (described !== undefined) host.describedMs = jsonOfPayload(described);
    if (latest !== undefined) restoreHostState(catalogue, host.hostId, latest);
  }

  async metadataOf(
    hostIds: readonly string[],
  ): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>> {
    const payloads = await this.#payloadsOf(space.metadata, [...new Set(hostIds)].sort());
    return new Map([...payloads].map(([hostId, [payload]]) => [hostId, jsonOfPayload(payload!)]));
  }

  /**
   * Reads the payloads of some hosts in one key space. One scan covers hosts whose keys are close together, and a new scan
   * starts after a long gap.
   *
   * @param hostIds - in order, each once
   */
  async #payloadsOf(first: number, hostIds: readonly string[]): Promise<Map<string, Uint8Array[]>> {
    const found = new Map<string, Uint8Array[]>();
    if (first === space.latest && (await this.#getLatest(hostIds, found))) return found;
    let next = 0;
    while (next < hostIds.length) next = await this.#scan(first, hostIds, next, found);
    return found;
  }

  /**
   * Reads records of last values by key. One can take a megabyte, so a scan would spend most of its time on other hosts.
   *
   * @returns false if a table is damaged; a scan then reads what is left, and reports the damage
   */
  async #getLatest(hostIds: readonly string[], found: Map<string, Uint8Array[]>): Promise<boolean> {
    const keys = hostIds.map((hostId) => hostKey(space.latest, hostId));
    let isWhole = true;
    const onDamage = (): void => {
      isWhole = false;
    };
    for (const entry of await this.#deps.database.entriesOf(keys, onDamage, uncached))
      this.#add(hostOfKey(entry[0]), entry, found);
    return isWhole;
  }

  #add(hostId: string, [key, value]: Entry, found: Map<string, Uint8Array[]>): void {
    const payload = unseal(key, value);
    const payloads = found.get(hostId);
    if (payload === undefined)
      this.#deps.noteUnreadable(`a record of host ${hostId} does not pass its checksum`);
    else if (payloads === undefined) found.set(hostId, [payload]);
    else payloads.push(payload);
  }

  /** @returns the index in `hostIds` at which the next scan starts */
  async #scan(
    first: number,
    hostIds: readonly string[],
    begin: number,
    found: Map<string, Uint8Array[]>,
  ): Promise<number> {
    const { database, noteUnreadable } = this.#deps;
    // No id contains a character this low, so the bound is just above all records of the last host.
    const range = { gte: hostKey(first, hostIds[begin]!), lt: hostKey(first, `${hostIds.at(-1)!}\u0001`) };
    let next = begin;
    let passed = 0;
    const options = { onDamage: noteUnreadable, page: "short", ...uncached } as const;
    for await (const entries of database.scan(range, options)) {
      for (const entry of entries) {
        const hostId = hostOfKey(entry[0]);
        while (next < hostIds.length && hostIds[next]! < hostId) next++;
        if (hostIds[next] !== hostId) {
          passed++;
          continue;
        }
        passed = 0;
        this.#add(hostId, entry, found);
      }
      if (passed >= passedMax) return next;
    }
    return hostIds.length;
  }
}
