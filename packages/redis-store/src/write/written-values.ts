import { type Fragment, StoreError, type WriteFate } from "@mon/store";
import {
  beginsWithInstance,
  Catalogue,
  columnsProblem,
  hasColumns,
  lastRowOf,
  slotsOf,
  type WriteScreen,
} from "@mon/store/internal";

/** The catalogue starts afresh at this interval, so that it forgets the series that have ended. */
const lifeMs = 3_600_000;
/** After a pause of this length, another broker has probably written the host. */
const pauseMsMax = 300_000;
const unlimited = { maxSeriesPerHost: 10_000_000, maxSeriesPerSource: 10_000_000 } as const;

/**
 * Remembers the last values that this process has written for the hosts whose senders ask for a check of conflicts. Reading them from
 * Redis for each write would cost more than the write.
 */
export class WrittenValues {
  readonly #now: () => number;
  readonly #bytesMax: number;
  #catalogue = new Catalogue(unlimited);
  /** When each host was last written, and since when this process has written it without a pause. */
  #hosts = new Map<string, { sinceMs: number; lastMs: number }>();
  #createdMs = Number.NEGATIVE_INFINITY;
  #isFull = false;

  /** @param bytesMax - beyond it, nothing is remembered for up to an hour */
  constructor(now: () => number, bytesMax: number) {
    this.#now = now;
    this.#bytesMax = bytesMax;
  }

  /** Returns the screen's result for each fragment, and remembers the values of those that it admits. */
  screen(fragments: readonly Fragment[], screen: WriteScreen): (WriteFate | undefined)[] {
    const nowMs = this.#now();
    const isOld = Math.abs(nowMs - this.#createdMs) >= lifeMs;
    if (isOld || this.#catalogue.memoryBytes > this.#bytesMax) {
      this.#catalogue = new Catalogue(unlimited);
      this.#hosts = new Map();
      this.#createdMs = nowMs;
      this.#isFull = !isOld;
    }
    return fragments.map((fragment) => {
      const host = this.#hostOf(fragment, nowMs);
      try {
        const result = screen(
          fragment,
          this.#catalogue,
          host === undefined || fragment.timestampMs <= host.sinceMs,
        );
        if (result === undefined && host !== undefined) this.#observe(fragment);
        return result;
      } catch (error) {
        // The writer rejects an invalid fragment.
        if (!(error instanceof StoreError || error instanceof RangeError)) throw error;
        return undefined;
      }
    });
  }

  #hostOf({ hostId, conflictCheck }: Fragment, nowMs: number): { readonly sinceMs: number } | undefined {
    let host = this.#hosts.get(hostId);
    // A check that always reads needs no last values.
    if (this.#isFull || (host === undefined && conflictCheck !== "bounded")) return undefined;
    if (host === undefined || nowMs - host.lastMs > pauseMsMax) {
      host = { sinceMs: nowMs, lastMs: nowMs };
      this.#hosts.set(hostId, host);
    }
    host.lastMs = nowMs;
    return host;
  }

  #observe(given: Fragment): void {
    if (hasColumns(given) && columnsProblem(given) !== undefined) return;
    const fragment = hasColumns(given) ? lastRowOf(given) : given;
    if (slotsOf(fragment) !== undefined || beginsWithInstance(fragment.bytes))
      this.#catalogue.admitBySeries(fragment, false);
    else this.#catalogue.observe(fragment);
  }
}
