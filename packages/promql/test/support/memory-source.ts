import { compileMatchers } from "@mon/store";
import { type Histogram, histogramRuns } from "../../src/histograms.ts";
import type { Labels, SelectRequest, SeriesSamples, SeriesSource } from "../../src/index.ts";

/** A source of series that are held in memory. */
export class MemorySource implements SeriesSource {
  readonly #series = new Map<string, { labels: Labels; samples: Map<number, number | Histogram> }>();

  static of(series: readonly SeriesSamples[]): MemorySource {
    const source = new MemorySource();
    for (const { labels, timestampsMs, values } of series) {
      for (const [i, value] of values.entries()) source.add(labels, timestampsMs[i]!, value);
    }
    return source;
  }

  /** Adds a sample, or replaces the one with the same timestamp. */
  add(labels: Labels, timestampMs: number, value: number | Histogram): void {
    let series = this.#series.get(labels.key);
    if (series === undefined) {
      series = { labels, samples: new Map() };
      this.#series.set(labels.key, series);
    }
    series.samples.set(timestampMs, value);
  }

  async *select({ matchers, afterMs, untilMs }: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const compiled = compileMatchers(matchers);
    for (const { labels, samples } of this.#series.values()) {
      const others = [...labels].map(([name, value]) => ({ name, value }));
      if (!compiled.matchesSeries({ name: labels.get("__name__"), labels: others })) continue;
      const chosen = [...samples]
        .filter(([timestampMs]) => timestampMs > afterMs && timestampMs <= untilMs)
        .sort(([a], [b]) => a - b);
      if (chosen.length === 0) continue;
      const floats = chosen.filter((sample): sample is [number, number] => typeof sample[1] !== "object");
      const histograms = histogramRuns(
        chosen.flatMap(([timestampMs, histogram]) =>
          typeof histogram === "object" ? [{ timestampMs, histogram }] : [],
        ),
      );
      const timestampsMs = Float64Array.from(floats, ([timestampMs]) => timestampMs);
      yield [
        {
          labels,
          timestampsMs,
          values: valuesOf(floats.map(([, value]) => value)),
          ...(histograms.length > 0 && { histograms }),
        },
      ];
    }
  }

  /** Spoils each batch as soon as it may, so that every test shows when the engine keeps borrowed samples. */
  async *lend(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    for await (const batch of this.select(request)) {
      yield batch;
      for (const { timestampsMs, values, histograms = [] } of batch)
        for (const numbers of [timestampsMs, values, ...histograms.flatMap(({ buckets }) => buckets)])
          numbers.fill(-7);
    }
  }
}

/** A placeholder for Prometheus's stale marker, whose bits a JavaScript array would not preserve. */
export const stale = Symbol("stale") as unknown as number;

const staleBits = 0x7ff0_0000_0000_0002n;

function valuesOf(samples: readonly number[]): Float64Array {
  const values = new Float64Array(samples.length);
  const bits = new BigUint64Array(values.buffer);
  for (const [index, value] of samples.entries()) {
    if (value === stale) bits[index] = staleBits;
    else values[index] = value;
  }
  return values;
}
