import type { Labels, SeriesSource } from "@mon/promql";
import { compileMatchers } from "@mon/store";

interface Sample {
  readonly timestampMs: number;
  /** NaN ends the series. */
  readonly value: number;
  /** The brokers that can read it. */
  readonly holders: Set<string>;
}

/** The samples of all brokers. Like the real stores, it accepts them in any order, and the greatest value of a timestamp wins (R4). */
export class SampleStore {
  readonly #series = new Map<string, { readonly labels: Labels; readonly samples: Sample[] }>();

  add(labels: Labels, timestampMs: number, value: number, holders: readonly string[]): void {
    const series = this.#series.get(labels.key) ?? { labels, samples: [] };
    series.samples.push({ timestampMs, value, holders: new Set(holders) });
    this.#series.set(labels.key, series);
  }

  /** Removes a broker's copies of the samples after a time. The returned function repairs them. */
  rollBack(nodeId: string, toMs: number): () => void {
    const lost = [...this.#series.values()]
      .flatMap(({ samples }) => samples)
      .filter(({ timestampMs, holders }) => timestampMs > toMs && holders.delete(nodeId));
    return () => {
      for (const { holders } of lost) holders.add(nodeId);
    };
  }

  /** Returns the union of the copies of some brokers. */
  sourceOf(nodeIds: readonly string[]): SeriesSource {
    const all = this.#series;
    return {
      async *select({ matchers, afterMs, untilMs }) {
        const compiled = compileMatchers(matchers);
        for (const { labels, samples } of all.values()) {
          const pairs = Array.from(labels, ([name, value]) => ({ name, value }));
          if (!compiled.matchesSeries({ name: labels.get("__name__"), labels: pairs })) continue;
          const found = new Map<number, number>();
          for (const { timestampMs, value, holders } of samples) {
            if (timestampMs <= afterMs || timestampMs > untilMs || !nodeIds.some((id) => holders.has(id)))
              continue;
            const other = found.get(timestampMs) ?? Number.NaN;
            if (Number.isNaN(other) || value > other) found.set(timestampMs, value);
          }
          const timestampsMs = Float64Array.from(found.keys()).sort();
          if (found.size > 0)
            yield [{ labels, timestampsMs, values: timestampsMs.map((ms) => found.get(ms)!) }];
        }
      },
    };
  }
}
