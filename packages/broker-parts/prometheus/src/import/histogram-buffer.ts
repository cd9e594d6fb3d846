import type { HistogramSeries } from "@mon/intake";
import { tag } from "@mon/store/internal";
import type { SeriesSamples } from "../formats/series-samples.ts";
import { block } from "../proto-writer.ts";
import { fieldsOf } from "./sample-fields.ts";

/** The estimated heap size of a histogram without its buckets, and of a bucket. */
const objectBytes = { histogram: 300, bucket: 16 } as const;
const bytesMax = 2_097_152;

/** Gathers the native histograms of an import, so that short series are stored together. */
export class HistogramBuffer {
  readonly #series: HistogramSeries[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes >= bytesMax;
  }

  add(hostId: string, imported: SeriesSamples): void {
    const { histograms: samples = [] } = imported;
    if (samples.length === 0) return;
    const series = block(tag.samples, fieldsOf(hostId, imported));
    this.#series.push({ hostId, series, samples });
    this.#bytes += series.length;
    for (const { histogram } of samples)
      this.#bytes +=
        objectBytes.histogram +
        objectBytes.bucket * (histogram.buckets.length + histogram.layout.customBounds.length);
  }

  /** Returns all series, and empties the buffer. */
  drain(): HistogramSeries[] {
    this.#bytes = 0;
    return this.#series.splice(0);
  }
}
