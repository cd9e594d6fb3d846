import type { Histogram, HistogramSample } from "@mon/promql/histograms";
import { bitsOf, type SeriesSamples } from "./series-samples.ts";

/** The labels and metadata of a series, without its samples. */
export type SeriesIdentity = Omit<SeriesSamples, "timestampsMs" | "values">;

/** A float, the bits of a NaN, or a native histogram. */
export type SampleValue = number | bigint | Histogram;

interface OpenSeries {
  readonly identity: SeriesIdentity;
  readonly timestampsMs: number[];
  readonly values: number[];
  /** The bits of NaNs with a special payload, by index in `values`. */
  nans?: Map<number, bigint>;
  histograms?: HistogramSample[];
}

const limits = { samples: 1_000_000, series: 100_000 } as const;
/** The memory of a histogram without its buckets, expressed in samples. */
const samplesPerHistogram = 20;

/** Groups individual samples by series. The caller drains it when it is full. */
export class SampleGatherer {
  readonly #series = new Map<string, OpenSeries>();
  #samples = 0;

  get isFull(): boolean {
    return this.#samples >= limits.samples || this.#series.size >= limits.series;
  }

  /**
   * Adds a sample.
   *
   * @param key - identifies the series
   * @param identify - called for the first sample of a key
   * @returns false if the previous float of the series has the same timestamp and a different value
   */
  add(key: string, identify: () => SeriesIdentity, timestampMs: number, value: SampleValue): boolean {
    let series = this.#series.get(key);
    if (series === undefined) {
      series = { identity: identify(), timestampsMs: [], values: [] };
      this.#series.set(key, series);
    }
    if (typeof value === "object") {
      series.histograms ??= [];
      series.histograms.push({ timestampMs, histogram: value });
      this.#samples += samplesPerHistogram + value.buckets.length + value.layout.customBounds.length;
      return true;
    }
    const number = typeof value === "number" ? value : Number.NaN;
    const isConflict = series.timestampsMs.at(-1) === timestampMs && !Object.is(series.values.at(-1), number);
    if (typeof value === "bigint") {
      series.nans ??= new Map();
      series.nans.set(series.values.length, value);
    }
    series.timestampsMs.push(timestampMs);
    series.values.push(number);
    this.#samples++;
    return !isConflict;
  }

  /** Yields all series, and clears the buffer. */
  *drain(): Generator<SeriesSamples, void, void> {
    for (const { identity, timestampsMs, values: numbers, nans = [], histograms } of this.#series.values()) {
      const values = new Float64Array(numbers);
      for (const [index, bits] of nans) bitsOf(values)[index] = bits;
      yield {
        ...identity,
        timestampsMs: new Float64Array(timestampsMs),
        values,
        ...(histograms && { histograms }),
      };
    }
    this.#series.clear();
    this.#samples = 0;
  }
}
