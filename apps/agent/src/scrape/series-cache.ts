import type { SampleKind } from "@mon/client";
import { type LabelSet, sortedLabels } from "./relabel.ts";

/** A series of a target, after relabeling. */
export interface Series {
  /** Its labels as JSON, which takes less memory than an object. */
  readonly key: string;
  kind: SampleKind | undefined;
  /** The timestamp of its last reported sample; 0 before the first. */
  lastMs: number;
  /** The number of the last scrape that had it. */
  scrape: number;
  /** Its value in that scrape; undefined if its samples had their own timestamps. */
  value: number | undefined;
  /** Whether it gets a stale marker when it disappears. */
  isLive: boolean;
}

/** Maps the text of a series in the exporter's response to the series that is stored. */
interface Entry {
  /** Undefined if relabeling drops it. */
  readonly series: Series | undefined;
  /** The number of the last scrape that had it. */
  scrape: number;
}

/**
 * Caches the series of a target between scrapes, to avoid parsing and relabeling them again and to detect those that disappear.
 * Several exposed series can map to the same {@link Series}, through relabeling or because their labels differ only in order.
 */
export class SeriesCache {
  readonly #byText = new Map<string, Entry>();
  readonly #byKey = new Map<string, Series>();
  /** The size after the last eviction. */
  #settledSize = 0;

  /** All series, including those that the current scrape does not have. */
  get series(): Iterable<Series> {
    return this.#byKey.values();
  }

  /** Looks up a printed series, and keeps it from being evicted after this scrape. */
  get(text: string, scrape: number): Entry | undefined {
    const entry = this.#byText.get(text);
    if (entry !== undefined) entry.scrape = scrape;
    return entry;
  }

  /** Adds a printed series. @param labels - undefined if it is dropped */
  add(text: string, labels: LabelSet | undefined, scrape: number): Series | undefined {
    const series = labels && this.#seriesOf(seriesKey(labels));
    this.#byText.set(text, { series, scrape });
    return series;
  }

  /**
   * Evicts what a scrape did not have. After a failed or empty scrape the series are likely to return, so they are evicted only
   * if the cache has doubled.
   */
  evict(scrape: number, isComplete: boolean): void {
    if (!isComplete && this.#byText.size <= 2 * this.#settledSize + 1_000) return;
    for (const [text, entry] of this.#byText)
      if ((entry.series?.scrape ?? scrape) !== scrape || entry.scrape !== scrape) this.#byText.delete(text);
    for (const series of this.#byKey.values()) if (series.scrape !== scrape) this.#byKey.delete(series.key);
    this.#settledSize = this.#byText.size;
  }

  #seriesOf(key: string): Series {
    let series = this.#byKey.get(key);
    if (series === undefined) {
      series = { key, kind: undefined, lastMs: 0, scrape: 0, value: undefined, isLive: false };
      this.#byKey.set(key, series);
    }
    return series;
  }
}

/** Returns the {@link Series.key} of a label set. */
export function seriesKey(labels: LabelSet): string {
  return JSON.stringify(Object.fromEntries(sortedLabels(labels)));
}
