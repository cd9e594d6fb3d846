import { withoutSeries } from "../deletion/deletion-filter.ts";
import { blockMs } from "../fragment/block.ts";
import type { Fragment } from "../fragment/fragment.ts";
import type { SeriesRun } from "../read/columns.ts";
import type { Series } from "../sample/sample.ts";
import { allTime, type TimeRange } from "../sample/time-range.ts";
import { type SeriesPolicy, SeriesRetention } from "./series-retention.ts";

/** An {@link Expiry} as plain data, for another thread. */
export interface ExpiryData {
  readonly id: string;
  readonly policies: readonly SeriesPolicy[];
  readonly atMs: number;
}

/**
 * Decides which samples are past the retention of their series at one time. It depends on nothing that is stored, so all copies drop
 * the same samples (R26). Cutoffs are rounded down to whole hours, so that brokers agree on them and caches stay valid in between.
 *
 * Series with the longest retention never expire here. A store removes them with their partitions, which needs no rewrite.
 */
export class Expiry {
  /** Two expiries with the same id drop the same samples. */
  readonly id: string;
  readonly retention: SeriesRetention;
  /** The first timestamp that is kept, for each retention except the longest. The newest comes first. */
  readonly cutoffsMs: readonly number[];
  readonly #atMs: number;

  /** @param atMs - the time that ages are counted from */
  constructor(retention: SeriesRetention, atMs: number) {
    this.retention = retention;
    this.#atMs = atMs;
    this.cutoffsMs = retention.periodsMs
      .slice(0, -1)
      .map((ms) => Math.floor((atMs - ms) / blockMs) * blockMs);
    this.id = `${retention.id}/${this.cutoffsMs}`;
  }

  static from({ policies, atMs }: ExpiryData): Expiry {
    return new Expiry(new SeriesRetention(policies), atMs);
  }

  get data(): ExpiryData {
    return { id: this.id, policies: this.retention.policies, atMs: this.#atMs };
  }

  /** No sample from this timestamp on has expired. */
  get newestCutoffMs(): number {
    return this.cutoffsMs[0] ?? allTime.startMs;
  }

  /** Returns the first timestamp that is kept of a series. */
  cutoffOf(hostId: string, series: Pick<Series, "name" | "labels">): number {
    const { retention } = this;
    return this.cutoffsMs[retention.periodsMs.indexOf(retention.of(hostId, series))] ?? allTime.startMs;
  }

  /** Like {@link id}, for the samples of one block. It is empty if none of them has expired. */
  idInBlock(blockStartMs: number): string {
    if (blockStartMs >= this.newestCutoffMs) return "";
    return `${this.retention.id}/${this.cutoffsMs.map((ms) => Math.max(0, Math.min(ms - blockStartMs, blockMs)))}`;
  }

  /** Whether a sample in a range may have expired under only one of this expiry and another. */
  differsIn({ startMs, endMs }: TimeRange, other: Expiry | undefined): boolean {
    if (other?.retention.id !== this.retention.id)
      return startMs < Math.max(this.newestCutoffMs, other?.newestCutoffMs ?? allTime.startMs);
    const clamped = (ms: number): number => Math.max(startMs, Math.min(ms, endMs + 1));
    return this.cutoffsMs.some((ms, index) => clamped(ms) !== clamped(other.cutoffsMs[index]!));
  }

  /**
   * Returns what is left of a fragment: the same object if nothing of it has expired, and undefined if all of it has.
   *
   * @throws {StoreError} STORE_FRAGMENT_INVALID
   */
  restOf(fragment: Fragment): Fragment | undefined {
    const { hostId, timestampMs } = fragment;
    if (timestampMs >= this.newestCutoffMs) return fragment;
    return withoutSeries(fragment, (sample) => timestampMs < this.cutoffOf(hostId, sample));
  }

  /** Returns views of what is left of a host's runs or columns. One that loses nothing stays the same object, and an empty one is omitted. */
  restOfRuns<Run extends SeriesRun>(hostId: string, runs: readonly Run[]): Run[] {
    return runs.flatMap((run) => {
      const { series, timestampsMs, values, flags } = run;
      if (timestampsMs[0]! >= this.newestCutoffMs) return run;
      const cutoffMs = this.cutoffOf(hostId, series);
      const from = timestampsMs.findIndex((timestampMs) => timestampMs >= cutoffMs);
      if (from <= 0) return from === 0 ? run : [];
      return {
        ...run,
        timestampsMs: timestampsMs.subarray(from),
        values: values.subarray(from),
        ...(flags && { flags: flags.subarray(from) }),
      };
    });
  }
}
