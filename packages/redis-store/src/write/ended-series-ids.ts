import { type SeriesEntry, seriesEntry } from "../keys/series-entry.ts";
import type { StoredHosts } from "../read/stored-hosts.ts";
import type { KnownSeries } from "./known-series.ts";

/** The ended series of a host are read again when the timestamps of its fragments have moved by this much. */
const rereadMs = 60_000;

/** The ids of the series of a host that had ended at a timestamp. They do not count against the host's limit. */
export class EndedSeriesIds {
  readonly #atMs: number;
  readonly #ids: Set<string>;
  #withInstance: number;

  constructor(atMs: number, entries: readonly SeriesEntry[]) {
    this.#atMs = atMs;
    this.#ids = new Set(entries.map(({ id }) => id));
    this.#withInstance = entries.filter(({ hasInstance }) => hasInstance).length;
  }

  get size(): number {
    return this.#ids.size;
  }

  get withInstance(): number {
    return this.#withInstance;
  }

  /** Whether the ids are recent enough to admit a fragment with this timestamp. */
  isValidAt(timestampMs: number): boolean {
    return Math.abs(timestampMs - this.#atMs) < rereadMs;
  }

  /** Records that series have samples. Those that had ended are active again. */
  resume(entries: readonly SeriesEntry[]): void {
    for (const { id, hasInstance } of entries) if (this.#ids.delete(id) && hasInstance) this.#withInstance--;
  }
}

/**
 * Finds the ended series of a host from its last values in Redis. O(series).
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function readEndedSeries(
  storedHosts: Pick<StoredHosts, "read">,
  { hostId, series }: { readonly hostId: string; readonly series: KnownSeries },
  atMs: number,
): Promise<EndedSeriesIds> {
  const host = (await storedHosts.read([hostId])).host(hostId);
  if (host === undefined) return new EndedSeriesIds(atMs, []);
  const entries = Array.from(host.endedSeries(atMs).numbers(), (number) =>
    seriesEntry(host.series.at(number)),
  );
  // Other writers may have added series that this one does not count yet.
  const known = entries.filter(({ id }) => series.has(id));
  return new EndedSeriesIds(atMs, known);
}
