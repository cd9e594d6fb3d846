import type { HistogramSeries, SentHistogram } from "@mon/intake";
import type { SentSeries } from "../sent-series.ts";

/** Native histograms that are submitted together. */
export interface HistogramPart {
  readonly histograms: readonly HistogramSeries[];
}

/** The limits of a part, which is a few milliseconds of work. */
const partMax = { series: 64, samples: 2_048, bytes: 262_144 } as const;

/** Gathers the native histograms of a write request. */
export class SentHistograms {
  #all: HistogramSeries[] = [];
  /** The samples of the current series, if it has any in this part. */
  #current: SentHistogram[] | undefined;
  #samples = 0;
  #bytes = 0;

  get isFull(): boolean {
    const hasEnoughSeries = this.#current === undefined && this.#all.length >= partMax.series;
    return hasEnoughSeries || this.#samples >= partMax.samples || this.#bytes >= partMax.bytes;
  }

  /** Must be called before the first histogram of each series. */
  beginSeries(): void {
    this.#current = undefined;
  }

  /** @param bytes - the size of the histogram in the request */
  add(hostId: string, series: SentSeries, sample: SentHistogram, bytes: number): void {
    if (this.#current === undefined) {
      this.#current = [];
      this.#all.push({ hostId, series: series.encode(), samples: this.#current });
      this.#bytes += series.sampleBytesMax;
    }
    this.#current.push(sample);
    this.#samples++;
    this.#bytes += bytes;
  }

  /** Takes the histograms since the last call, if there are any. */
  *take(): Generator<HistogramPart, void, void> {
    const histograms = this.#all;
    this.#all = [];
    this.#current = undefined;
    this.#samples = this.#bytes = 0;
    if (histograms.length > 0) yield { histograms };
  }
}
