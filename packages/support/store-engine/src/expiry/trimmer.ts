import { allTime, type Expiry, TimeBudget, type TrimResult } from "@mon/store/internal";
import type { KnownLosses } from "../database/known-losses.ts";
import type { Merger } from "../merge/merger.ts";
import { type RecountDeps, type Removed, recount } from "../retirement/recount.ts";
import { putTrimRecord } from "../retirement/trim-record.ts";
import { Trim, type TrimDeps } from "../trim.ts";
import { removeExpiredSeries } from "./catalogue-expiry.ts";

export interface TrimmerDeps extends TrimDeps, Omit<RecountDeps, keyof TrimDeps> {
  readonly merger: Merger;
  readonly losses: KnownLosses;
  readonly expiry: () => Expiry | undefined;
  readonly now: () => number;
  /** Runs a task while no other process changes records. */
  readonly locked: <T>(task: () => Promise<T>) => Promise<T>;
  /** Flushes all journals. */
  readonly flush: () => Promise<void>;
}

/** Counting retired series reads the indexes of all segments, and each trim asks for it. It may take 2 % of the time. */
const recountLimits = { share: 0.02, burstMs: 5_000, taskMsMin: 0 } as const;

/** Applies the retention to all parts of a store: segments, chunks, the catalogue, retired series and the records of losses. */
export class Trimmer {
  /** The cutoff of the last trim. */
  trimmedMs: number;
  readonly #deps: TrimmerDeps;
  readonly #recountBudget: TimeBudget;
  /** The expiry that the last trim applied to the catalogue. */
  #trimmedExpiry: Expiry | undefined;

  constructor(deps: TrimmerDeps, trimmedMs: number) {
    this.#deps = deps;
    this.trimmedMs = trimmedMs;
    this.#recountBudget = new TimeBudget(deps.now, recountLimits);
  }

  /** See `Maintenance.trim`. @param seriesBeforeMs - an earlier cutoff for series and hosts, which then outlast their samples */
  async trim(beforeMs: number, seriesBeforeMs: number = beforeMs): Promise<TrimResult> {
    const deps = this.#deps;
    const { head } = deps.journal;
    const expiry = deps.expiry();
    const hasNewExpiry = expiry !== undefined && expiry.id !== this.#trimmedExpiry?.id;
    // Samples can be hidden only in segments.
    if (head.minMs < beforeMs || (hasNewExpiry && head.minMs < expiry.newestCutoffMs)) await deps.flush();
    const result = await deps.merger.trim(beforeMs, async () => {
      await this.#noteTrim(seriesBeforeMs);
      return await new Trim(deps, seriesBeforeMs).run();
    });
    await deps.losses.trim(beforeMs);
    const expired = hasNewExpiry
      ? await removeExpiredSeries(deps, expiry, this.#trimmedExpiry)
      : { hosts: 0, series: 0 };
    this.#trimmedExpiry = expiry;
    const retired = await this.recount(() => true);
    return {
      beforeMs,
      hostsRemoved: result.hostsRemoved + expired.hosts + retired.hosts,
      seriesRemoved: result.seriesRemoved + expired.series + retired.series,
    };
  }

  /** Counts retired series again where that is needed, unless it has taken too much time lately. */
  async recount(removesHost: (metadata: object) => boolean): Promise<Removed> {
    const hostIds = [...this.#deps.catalogue.retired.keys()];
    const count = (): Promise<Removed> =>
      recount(this.#deps, hostIds, { removesHost: (_, metadata) => removesHost(metadata) });
    return (await this.#recountBudget.run(count)) ?? { hosts: 0, series: 0 };
  }

  async #noteTrim(beforeMs: number): Promise<void> {
    // JSON has no infinite numbers.
    const trimmedMs = beforeMs > allTime.startMs ? Math.min(beforeMs, allTime.endMs) : allTime.startMs;
    const { batches, locked } = this.#deps;
    await locked(() => {
      this.trimmedMs = trimmedMs;
      return batches.append((batch) => putTrimRecord(batch, { trimmedMs }));
    });
  }
}
