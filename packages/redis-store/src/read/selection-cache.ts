import { nextQueryTurn } from "@mon/base/node";
import type { HostSeries, SeriesSelector } from "@mon/store";
import { selectSeriesInTurns } from "@mon/store/internal";
import { LruCache } from "./lru-cache.ts";
import type { Mirror } from "./mirror.ts";

const bytesMax = 4 * 1024 * 1024;
/** The estimated sizes of a listed host and series. The series themselves belong to the catalogue. */
const listedBytes = { host: 400, series: 40 } as const;

/** Remembers which series match recent selectors, until any host's series change. Dashboards and rules repeat their selectors. */
export class SelectionCache {
  readonly #mirror: Mirror;
  #lists = new LruCache<readonly HostSeries[]>(bytesMax);
  #generation = 0;

  constructor(mirror: Mirror) {
    this.#mirror = mirror;
  }

  /** Yields the matching series of each host. @throws {StoreError} STORE_MATCHER_INVALID, STORE_UNAVAILABLE */
  async *list(selector: Omit<SeriesSelector, "range">): AsyncGenerator<HostSeries> {
    const { catalogue, stored, generation } = this.#mirror;
    if (generation !== this.#generation) this.#lists = new LruCache(bytesMax);
    this.#generation = generation;
    // If the series change during the search, the result goes into a cache that is never read again.
    const lists = this.#lists;
    const key = JSON.stringify([selector.matchers, selector.hostIds]);
    const known = lists.get(key);
    if (known !== undefined) {
      for (const host of known) {
        this.#mirror.use(host.hostId);
        yield host;
      }
      return;
    }
    const hosts: HostSeries[] = [];
    let bytes = listedBytes.host + 2 * key.length;
    for await (const host of selectSeriesInTurns(
      catalogue,
      selector,
      () => nextQueryTurn(selector.signal),
      stored,
    )) {
      // The series of evicted hosts must not stay in memory.
      bytes += catalogue.evicted.has(host.hostId)
        ? bytesMax
        : listedBytes.host + listedBytes.series * host.series.length;
      if (bytes <= bytesMax) hosts.push(host);
      this.#mirror.use(host.hostId);
      yield host;
    }
    lists.set(key, hosts, bytes);
  }
}
