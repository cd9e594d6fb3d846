import { type PrintedSample, parseSeries } from "@mon/base/internal";
import type { Target } from "@mon/prometheus-config";
import type { ScrapeRejection } from "./rejection-tally.ts";
import type { ReportWriter } from "./scrape-reports.ts";
import type { Line, Series, SeriesCache } from "./series-cache.ts";
import { compareKeys, seriesKey } from "./series-key.ts";
import { seriesLabels, storedLabels } from "./series-labels.ts";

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
  /** Set by {@link finish} if samples were left out because of their timestamps. */
  rejection: ScrapeRejection | undefined;
  readonly #target: Target;
  readonly #former: readonly Target[];
  readonly #cache: SeriesCache;
  readonly #timestampMs: number;
  readonly #samplesMax: number;
  readonly #timed: TimedSample[] = [];
  #kept = 0;
  #seriesAdded = 0;

  /** @param former - the target under earlier labels. Its series end with this scrape, which must be the first of the cache. */
  constructor(target: Target, cache: SeriesCache, timestampMs: number, former: readonly Target[] = []) {
    this.#former = former;
    this.#target = target;
    this.#cache = cache;
    this.#timestampMs = timestampMs;
    this.#samplesMax = target.limits.sample_limit || defaultSamplesMax;
    cache.begin();
    for (const series of former.flatMap((other) => ownSeries(other, cache))) series.isLive = true;
  }

  /** Adds a sample of a cached line. */
  add({ series, kind }: Line, value: number, timestampMs: number | undefined): void {
    this.scraped++;
    if (series === undefined) return;
    if (series.scrape !== this.#cache.scrape) {
      series.scrape = this.#cache.scrape;
      series.kind = kind;
      series.hasValue = false;
    }
    if (++this.#kept > this.#samplesMax) return;
    if (timestampMs !== undefined && this.#target.honorsTimestamps)
      this.#timed.push({ series, timestampMs, value });
    else if (series.hasValue) this.discarded++;
    else {
      series.value = value;
      series.hasValue = true;
    }
  }

  /**
   * Adds a sample whose line may not be cached yet.
   *
   * @param text - see {@link Line.text}
   * @returns its line in the cache
   * @throws {RangeError} if its series is invalid
   */
  addParsed(text: string, sample: PrintedSample): Line | undefined {
    const line = this.#cache.find(text) ?? this.#addLine(text, sample.series);
    if (line === undefined) return undefined;
    line.kind = sample.kind;
    this.add(line, sample.value, sample.timestampMs);
    return line;
  }

  /** Call this after the last sample. @throws {RangeError} if there were too many */
  checkSampleLimit(): void {
    if (this.#kept > this.#samplesMax)
      throw new RangeError(
        `the target has ${this.#kept} samples, more than sample_limit, ${this.#samplesMax}`,
      );
  }

  /**
   * Ends the scrape, and writes what is to be stored: its samples if it succeeded, a stale marker for each series that has
   * disappeared, and `up` with the other metrics about the scrape. Samples with the scrape's timestamp come last.
   *
   * @param own - the result of {@link ownSeries}
   */
  finish(writer: ReportWriter, own: readonly Series[], isUp: boolean, durationSeconds: number): void {
    const timestampMs = this.#timestampMs;
    const { scrape } = this.#cache;
    if (isUp) this.#writeTimedSamples(writer);
    else for (const series of this.#cache.series) series.hasValue = false;
    const values = [isUp ? 1 : 0, durationSeconds, this.scraped, this.#kept, this.#seriesAdded];
    for (const [index, series] of own.entries()) {
      // As in Prometheus, an exporter's own `up` wins over the scraper's.
      if (series.scrape === scrape && series.hasValue) continue;
      series.scrape = scrape;
      series.kind = "gauge";
      series.value = values[index]!;
      series.hasValue = true;
    }
    for (const series of this.#cache.series) {
      const isPresent = series.scrape === scrape && (isUp || series.hasValue);
      if (isPresent ? series.hasValue : series.isLive) {
        series.lastMs = timestampMs;
        writer.add(series, timestampMs, series.value, !isPresent);
      }
      series.isLive = isPresent && (series.hasValue || this.#target.tracksTimestampsStaleness);
    }
    writer.flush();
    this.#cache.end(isUp && this.scraped > 0);
  }

  /** Caches a line. Beyond the sample limit it only counts the sample, so that the operator sees how many there are. */
  #addLine(text: string, printed: string): Line | undefined {
    const exposed = parseSeries(printed);
    let labels: ReadonlyMap<string, string> | undefined;
    try {
      labels = seriesLabels(exposed, this.#target);
    } catch (error) {
      // Prometheus counts the sample whose labels fail the scrape.
      this.scraped++;
      throw error;
    }
    if (labels === undefined) return this.#cache.add(text, "sample", undefined);
    if (this.#kept >= this.#samplesMax) {
      this.scraped++;
      this.#kept++;
      return undefined;
    }
    this.#seriesAdded++;
    for (const former of this.#former) {
      const ended = seriesLabels(exposed, former);
      if (ended !== undefined) this.#cache.seriesOf(seriesKey(ended)).isLive = true;
    }
    return this.#cache.add(text, "sample", this.#cache.seriesOf(seriesKey(labels)));
  }

  #writeTimedSamples(writer: ReportWriter): void {
    let dropped = 0;
    let reason: string | undefined;
    const accepted = this.#timed.filter(({ series, timestampMs }) => {
      // An exporter repeats a sample until it has a newer one.
      if (timestampMs === series.lastMs) return false;
      const problem = this.#timestampProblem(series, timestampMs);
      if (problem !== undefined) {
        dropped++;
        reason ??= `the timestamp ${timestampMs} ${problem}; correct the exporter, or set honor_timestamps to false`;
        return false;
      }
      series.lastMs = timestampMs;
      return true;
    });
    accepted.sort((a, b) => a.timestampMs - b.timestampMs || compareKeys(a.series.key, b.series.key));
    for (const { series, timestampMs, value } of accepted) writer.add(series, timestampMs, value, false);
    writer.flush();
    if (dropped === 0) return;
    this.discarded += dropped;
    const isTotal = dropped === this.#kept;
    this.rejection = {
      isTotal,
      message: `the agent drops ${isTotal ? "its" : "some of its"} samples: ${reason}`,
    };
  }

  #timestampProblem({ lastMs }: Series, timestampMs: number): string | undefined {
    if (timestampMs < timestampMsMin) return "is too small to be in milliseconds";
    if (timestampMs > this.#timestampMs + aheadMsMax) return "is too far in the future";
    return timestampMs < lastMs ? "is before that of the previous sample" : undefined;
  }
}

/** Adds the series about a target's scrapes to its cache, and returns them in the order that {@link Scrape.finish} expects. */
export function ownSeries(target: Target, cache: SeriesCache): Series[] {
  const labels = new Map(Object.entries(storedLabels(target)));
  return [
    "up",
    "scrape_duration_seconds",
    "scrape_samples_scraped",
    "scrape_samples_post_metric_relabeling",
    "scrape_series_added",
  ].map((name) => cache.seriesOf(seriesKey(labels.set("__name__", name))));
}
