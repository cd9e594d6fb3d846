import type { Fragment, Kind, StoreError } from "@mon/store";
import type { KeySpace } from "../keys/key-space.ts";
import { entryHasInstance } from "../keys/series-entry.ts";
import { askEach, bytesOf, numberOf, textOf } from "../read/ask.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { condense } from "./condense.ts";
import { KnownSeries } from "./known-series.ts";
import { fieldsMaxAfter, type LoadedHost, WriterHost } from "./writer-host.ts";

export interface WriterHostsDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
  readonly bucketMs: number;
  readonly now: () => number;
  /** The maximum number of cached hosts. The oldest is evicted first, and is loaded again on its next write. */
  readonly hostsMax: number;
}

/** The number of hosts loaded in one round trip. */
const hostsPerLoad = 1_000;

/** The writer's cache of the hosts that it has written to. */
export class WriterHosts {
  readonly #deps: WriterHostsDeps;
  readonly #writerHosts = new Map<string, WriterHost>();
  /** The series sets of loaded hosts, keyed by their content, so that hosts with equal series share one set. */
  readonly #shared = new Map<string, WeakRef<KnownSeries>>();
  readonly #condensing = new Map<string, Promise<void>>();
  /** Hosts written to since the lost-keys check last took them from this map, with the bucket of their last report. */
  readonly written: Map<WriterHost, number> = new Map();
  /** Hosts that have lost keys: their series have to be restored from their data. */
  readonly lost: Set<string> = new Set();

  constructor(deps: WriterHostsDeps) {
    this.#deps = deps;
  }

  get(hostId: string): WriterHost | undefined {
    return this.#writerHosts.get(hostId);
  }

  /** Yields the cached hosts that this writer has registered. */
  *registered(): Generator<WriterHost> {
    for (const writerHost of this.#writerHosts.values())
      if (writerHost.registeredVersion !== undefined) yield writerHost;
  }

  /** Evicts a host's state, unless a newer load has already replaced it. */
  forget(writerHost: WriterHost): void {
    if (this.#writerHosts.get(writerHost.hostId) === writerHost) this.#writerHosts.delete(writerHost.hostId);
  }

  /** Evicts a host's state, because some of its series were removed. */
  drop(hostId: string): void {
    this.#writerHosts.delete(hostId);
  }

  /** Forces a reload of each host before its next series is refused, because another process may have deleted series. */
  reloadBeforeRefusing(): void {
    for (const writerHost of this.#writerHosts.values()) writerHost.loadedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Evicts hosts that have not been written to for `idleMs`. */
  forgetIdle(idleMs: number): void {
    const nowMs = this.#deps.now();
    for (const writerHost of this.#writerHosts.values())
      if (!writerHost.isBusy && Math.abs(nowMs - writerHost.usedAtMs) >= idleMs) this.forget(writerHost);
  }

  /** Returns the distinct ids of the hosts that are not cached, among the fragments at the indexes `places`. */
  unknownOf(fragments: readonly Fragment[], places: readonly number[]): readonly string[] {
    let unknown: Set<string> | undefined;
    for (const place of places) {
      const { hostId } = fragments[place]!;
      if (!this.#writerHosts.has(hostId)) unknown = (unknown ?? new Set()).add(hostId);
    }
    return unknown === undefined ? none : [...unknown];
  }

  /** Loads hosts from Redis (R28). Returns the error for each host that could not be loaded. */
  async load(hostIds: readonly string[]): Promise<ReadonlyMap<string, StoreError>> {
    const { servers, keys, now } = this.#deps;
    const failures = new Map<string, StoreError>();
    for (let begin = 0; begin < hostIds.length; begin += hostsPerLoad) {
      const page = hostIds.slice(begin, begin + hostsPerLoad);
      const answers = await askEach(
        servers,
        page.map((hostId) => ({
          slot: slotOf(hostId),
          // Read the version first. If series are added after that, the first write finds a newer version and retries.
          encode: (commands) =>
            commands
              .begin(3)
              .text("HGET")
              .text(keys.host(hostId))
              .text("v")
              .begin(2)
              .text("HLEN")
              .text(keys.host(hostId))
              .begin(2)
              .text("HGETALL")
              .text(keys.series(hostId)),
        })),
      );
      for (const [i, hostId] of page.entries()) {
        const answer = answers[i]!;
        if (answer.error !== undefined) {
          failures.set(hostId, answer.error);
          continue;
        }
        // A concurrent write may have loaded and updated the host meanwhile, so its state must not be overwritten.
        if (this.#writerHosts.has(hostId)) continue;
        const [version, length, series] = answer.replies;
        this.#add(hostId, {
          atMs: now(),
          version: textOf(version) ?? "",
          fields: numberOf(length),
          series: this.#seriesOf(bytesOf(series)),
        });
      }
    }
    return failures;
  }

  #add(hostId: string, loaded: LoadedHost): void {
    const { keys, bucketMs, hostsMax } = this.#deps;
    if (this.#writerHosts.size >= hostsMax) {
      const [eldest] = this.#writerHosts.keys();
      this.#writerHosts.delete(eldest!);
    }
    this.#writerHosts.set(hostId, new WriterHost(hostId, keys, bucketMs, loaded));
  }

  #seriesOf(entries: readonly Uint8Array[]): KnownSeries {
    if (entries.length === 0) return KnownSeries.none;
    const kinds: [id: string, kind: Kind][] = [];
    for (let i = 0; i < entries.length; i += 2) {
      // The first byte of an entry is its kind. A newer release may have written kinds that this one does not know.
      kinds.push([textOf(entries[i])!, entries[i + 1]![0] as Kind]);
    }
    kinds.sort(([a], [b]) => (a < b ? -1 : 1));
    const text = kinds.map(([id, kind]) => `${id}${kind}`).join("");
    const known = this.#shared.get(text)?.deref();
    if (known !== undefined) return known;
    const withInstance = entries.filter((value, i) => i % 2 === 1 && entryHasInstance(value)).length;
    const series = new KnownSeries(withInstance, new Map(kinds));
    if (text.length > sharedTextMax) return series;
    if (this.#shared.size === sharedMax) this.#shared.clear();
    this.#shared.set(text, new WeakRef(series));
    return series;
  }

  /** Condenses the newest fragments of a host, in the background; failures leave them as they are. */
  condense(writerHost: WriterHost): void {
    const { hostId } = writerHost;
    if (this.#condensing.has(hostId)) return;
    const work = condense(this.#deps, hostId)
      .then((fields) => {
        if (fields === undefined) return;
        writerHost.fields = fields;
        writerHost.fieldsMax = fieldsMaxAfter(fields);
      })
      .catch(() => {
        // Fragments that are not condensed cost only space and time; the next write tries again.
      })
      .finally(() => this.#condensing.delete(hostId));
    this.#condensing.set(hostId, work);
  }

  async close(): Promise<void> {
    await Promise.all(this.#condensing.values());
    this.#writerHosts.clear();
  }
}

const none: readonly string[] = [];
/** The maximum number of shared series sets, and the maximum length of a set's key. Larger sets are rarely equal. */
const sharedMax = 1_024;
const sharedTextMax = 64 * 1024;
