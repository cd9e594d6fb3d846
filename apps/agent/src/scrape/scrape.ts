import { type PrintedSample, parseSeries } from "@mon/base/exposition";
import type { SampleKind } from "@mon/client";
import type { LabelSet } from "./relabel.ts";
import { type Series, type SeriesCache, seriesKey } from "./series-cache.ts";
import { seriesLabels } from "./series-labels.ts";
import type { Target } from "./target.ts";

/** A sample to report. */
export interface ScrapedSample {
  /** See {@link Series.key}. */
  readonly key: string;
  readonly kind: SampleKind | undefined;
  readonly timestampMs: number;
  /** Undefined for a stale marker. */
  readonly value: number | undefined;
}

/** A sample with its own timestamp. */
interface TimedSample {
  readonly series: Series;
  readonly timestampMs: number;
  readonly value: number;
}

/** The limit of a scrape if `sample_limit` is not set. */
const defaultSamplesMax = 1_000_000;
/** Prometheus discards samples that are further in the future. */
const aheadMsMax = 600_000;
/** A broker would interpret a lower timestamp as seconds, and convert it. */
const timestampMsMin = 1e11;

/**
 * One scrape of a target. Like a transaction, it collects samples, and reports none of them unless the whole response was valid.
 * It follows `scrapeLoop.append` of Prometheus, and does no I/O.
 */
export class Scrape {
  /** The number of samples that were left out as duplicates, out of order, or out of bounds. */
  discarded = 0;
  /** The number of samples in the response. */
  scraped = 0;
  readonly #target: Target;
  readonly #cache: SeriesCache;
  readonly #number: number;
  readonly #timestampMs: number;
  readonly #samplesMax: number;
  readonly #timed: TimedSample[] = [];
  #kept = 0;
  #seriesAdded = 0;

  /** @param number - counts the target's scrapes from 1 */
  constructor(
    target: Target,
    cache: SeriesCache,
    { number, timestampMs }: { number: number; timestampMs: number },
  ) {
    this.#target = target;
    this.#cache = cache;
    this.#number = number;
    this.#timestampMs = timestampMs;
    this.#samplesMax = target.limits.sample_limit || defaultSamplesMax;
  }

  /** Adds a sample of the response. @throws {RangeError} if its series is invalid */
  add(sample: PrintedSample): void {
    const cached = this.#cache.get(sample.series, this.#number);
    const exposed = cached === undefined ? parseSeries(sample.series) : undefined;
    this.scraped++;
    const labels = exposed && seriesLabels(exposed, this.#target);
    const isDropped = (cached?.series ?? labels) === undefined;
    // Beyond the limit, samples are only counted, so that the operator sees how many there are.
    if (!isDropped && ++this.#kept > this.#samplesMax) return;
    const series =
      cached === undefined ? this.#cache.add(sample.series, labels, this.#number) : cached.series;
    if (series === undefined) return;
    if (cached === undefined) this.#seriesAdded++;
    if (series.scrape !== this.#number) {
      series.scrape = this.#number;
      series.kind = sample.kind;
      series.value = undefined;
    }
    const { value, timestampMs } = sample;
    if (timestampMs !== undefined && this.#target.honorsTimestamps)
      this.#timed.push({ series, timestampMs, value });
    else if (series.value === undefined) series.value = value;
    else this.discarded++;
  }

  /** Call this after the last sample. @throws {RangeError} if there were too many */
  checkSampleLimit(): void {
    if (this.#kept > this.#samplesMax)
      throw new RangeError(
        `the target has ${this.#kept} samples, more than sample_limit, ${this.#samplesMax}`,
      );
  }

  /**
   * Ends the scrape, and yields what is to be stored: its samples if it succeeded, a stale marker for each series that has
   * disappeared, and `up` with the other metrics about the scrape. Samples with the scrape's timestamp come last.
   */
  *finish(isUp: boolean, durationSeconds: number): Generator<ScrapedSample, void, void> {
    const timestampMs = this.#timestampMs;
    if (isUp) yield* this.#timedSamples();
    const own = this.#ownSamples(isUp, durationSeconds);
    for (const series of this.#cache.series) {
      const { key, kind, isLive } = series;
      const isPresent = isUp && series.scrape === this.#number;
      const value = isPresent ? series.value : undefined;
      series.isLive = value !== undefined || (isPresent && this.#target.tracksTimestampsStaleness);
      // As in Prometheus, an exporter's own `up` wins over the scraper's.
      if (value !== undefined) own.delete(key);
      const isStale = isLive && !isPresent && !own.has(key);
      if (value === undefined && !isStale) continue;
      series.lastMs = timestampMs;
      yield { key, kind, timestampMs, value };
    }
    for (const [key, value] of own) yield { key, kind: "gauge", timestampMs, value };
    this.#cache.evict(this.#number, isUp && this.scraped > 0);
  }

  *#timedSamples(): Generator<ScrapedSample, void, void> {
    for (const { series, timestampMs, value } of this.#timed) {
      // An exporter repeats a sample until it has a newer one.
      if (timestampMs === series.lastMs) continue;
      if (
        timestampMs < Math.max(series.lastMs, timestampMsMin) ||
        timestampMs > this.#timestampMs + aheadMsMax
      ) {
        this.discarded++;
        continue;
      }
      series.lastMs = timestampMs;
      yield { key: series.key, kind: series.kind, timestampMs, value };
    }
  }

  /** Returns the values of the metrics about the scrape, by {@link Series.key}. */
  #ownSamples(isUp: boolean, durationSeconds: number): Map<string, number> {
    const values = {
      up: isUp ? 1 : 0,
      scrape_duration_seconds: durationSeconds,
      scrape_samples_scraped: this.scraped,
      scrape_samples_post_metric_relabeling: this.#kept,
      scrape_series_added: this.#seriesAdded,
    };
    const labels: LabelSet = new Map(Object.entries(this.#target.labels));
    return new Map(
      Object.entries(values).map(([name, value]) => [seriesKey(labels.set("__name__", name)), value]),
    );
  }

  /** Resets the counts: Prometheus counts no samples of a response that it could not receive completely. */
  clearCounts(): void {
    this.scraped = 0;
    this.#kept = 0;
    this.#seriesAdded = 0;
  }
}
