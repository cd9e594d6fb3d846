import { blockStart, type Series, type TimeRange } from "@mon/store";
import { allTime, DeletionFilter, type Expiry } from "@mon/store/internal";
import { DataCutter } from "../delete/data-cutter.ts";
import { type HostUpdateDeps, updateHost } from "../delete/delete-samples.ts";
import { originOf } from "../keys/segment-field.ts";
import type { DutyCycle } from "../upkeep/duty-cycle.ts";

export interface SeriesExpirerDeps extends HostUpdateDeps {
  readonly expiry: () => Expiry | undefined;
}

/**
 * Frees the memory of series that expire before the keys that hold them. A segment spans a day, so a host's day is rewritten once, when
 * a cutoff has passed all of it. Until then reads hide the expired samples.
 */
export class SeriesExpirer {
  readonly #deps: SeriesExpirerDeps;
  /** The expiry of the last complete run. Without it, all days are listed, but only those with expired samples are rewritten. */
  #previous: Expiry | undefined;

  constructor(deps: SeriesExpirerDeps) {
    this.#deps = deps;
  }

  /**
   * @returns the number of series that were removed because they have no samples left
   * @throws {StoreError} STORE_UNAVAILABLE; completed work is kept
   */
  async run(hostIds: readonly string[], dutyCycle: DutyCycle, signal?: AbortSignal): Promise<number> {
    const deps = this.#deps;
    const expiry = deps.expiry();
    if (this.#previous?.retention.id !== expiry?.retention.id) this.#previous = undefined;
    if (expiry === undefined) return 0;
    let removed = 0;
    for (const hostId of hostIds) {
      for (const filter of this.#filtersOf(hostId, expiry)) {
        // The retention may have become longer meanwhile.
        if (deps.expiry()?.retention.id !== expiry.retention.id) return removed;
        removed += await dutyCycle.step(async () => {
          // A damaged value cannot be rewritten. Reads report it until its key expires.
          await new DataCutter(deps, hostId, filter).run();
          return await updateHost(deps, hostId, filter, { skipsUnchanged: true });
        }, signal);
      }
    }
    this.#previous = expiry;
    return removed;
  }

  /** Returns a filter for each cutoff that has passed a whole day of a host since the last run. */
  #filtersOf(hostId: string, expiry: Expiry): DeletionFilter[] {
    const dayStartOf = (ms: number): number => originOf(blockStart(hostId, ms));
    return expiry.cutoffsMs.flatMap((cutoffMs, index) => {
      const previousMs = this.#previous?.cutoffsMs[index];
      const startMs = previousMs === undefined ? allTime.startMs : dayStartOf(previousMs);
      const endMs = dayStartOf(cutoffMs) - 1;
      return startMs <= endMs ? new ExpiryFilter(expiry, cutoffMs, { startMs, endMs }) : [];
    });
  }
}

/** Selects a range of the series that have one cutoff. */
class ExpiryFilter extends DeletionFilter {
  readonly #expiry: Expiry;
  readonly #cutoffMs: number;

  constructor(expiry: Expiry, cutoffMs: number, range: TimeRange) {
    super({ selectors: [], range });
    this.#expiry = expiry;
    this.#cutoffMs = cutoffMs;
  }

  override matches(hostId: string, series: Pick<Series, "name" | "labels">): boolean {
    return this.#expiry.cutoffOf(hostId, series) === this.#cutoffMs;
  }
}
