import type { RetentionRule } from "@mon/config";
import type { Series } from "@mon/store";
import type { SeriesRetention } from "@mon/store/internal";
import { isListed } from "@mon/store/internal";

/** The configured retention. */
export interface ForecastRules {
  readonly rules: readonly RetentionRule[];
  /** Its first policy has these rules. */
  readonly bySeries: SeriesRetention;
}

/** What a forecast needs to know of a series. */
export interface SeriesGrowth {
  readonly series: Series;
  bytes: number;
  samplesPerSecond: number;
  packedBytes: number;
  packedMs: number;
}

/** A `mon.v1.RetentionUsage`. */
interface RuleUsage {
  readonly match: string;
  readonly hosts: string;
  readonly retentionMs: number;
  series: number;
  bytes: number;
  bytesPerDay: number;
  forecastBytes: number;
}

const dayMs = 86_400_000;
/** With less compressed history than this, indexes dominate the size of a series, so a typical size of a sample is assumed instead. */
const packedMsMin = 1_800_000;
const typicalSampleBytes = 1.5;

/** Forecasts the space that each retention rule needs if the current series keep growing as they have. */
export class RetentionForecast {
  /** One row for each rule, and a last one for all other series. */
  readonly rows: RuleUsage[];
  readonly #bySeries: SeriesRetention;

  constructor({ rules, bySeries }: ForecastRules) {
    this.#bySeries = bySeries;
    const others: RetentionRule = { hosts: "", retentionMs: bySeries.policies[0]!.retentionMs };
    const empty = { series: 0, bytes: 0, bytesPerDay: 0, forecastBytes: 0 };
    this.rows = [...rules, others].map(({ match = "", hosts, retentionMs }) => ({
      match,
      hosts,
      retentionMs,
      ...empty,
    }));
  }

  /** @param isActive - whether the series is still being written */
  add(
    hostId: string,
    { series, bytes, samplesPerSecond, packedBytes, packedMs }: SeriesGrowth,
    isActive: boolean,
  ): void {
    const row = this.rows.at(this.#bySeries.ruleIndexOf(hostId, series))!;
    if (isListed(series)) row.series++;
    row.bytes += bytes;
    if (!isActive) return;
    const bytesPerMs =
      packedMs >= packedMsMin ? packedBytes / packedMs : (typicalSampleBytes * samplesPerSecond) / 1_000;
    row.bytesPerDay += bytesPerMs * dayMs;
    // Space is freed by whole segments, which span up to a day.
    row.forecastBytes += bytesPerMs * (row.retentionMs + dayMs);
  }
}
