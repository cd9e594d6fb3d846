import { nextQueryTurn } from "@mon/base/node";
import type { SeriesValues } from "@mon/promql";
import { histogramSamples } from "@mon/promql/histograms";
import { histogramQuantile } from "@mon/promql/internal";

const percentiles = [50, 95, 99];
/** The number of buckets that are examined before yielding to the event loop. */
const bucketsPerTurn = 10_000;

/** Replaces the native histograms of each series by a series for each of three percentiles, for clients that show only numbers. */
export async function withPercentiles(
  all: readonly SeriesValues[],
  signal: AbortSignal,
): Promise<SeriesValues[]> {
  const results: SeriesValues[] = [];
  let buckets = 0;
  for (const series of all) {
    const { labels, histograms } = series;
    if (series.values.length > 0) results.push(series);
    if (histograms === undefined) continue;
    const timestampsMs = Float64Array.from(histograms.flatMap((run) => [...run.timestampsMs]));
    for (const percentile of percentiles) {
      const values = new Float64Array(timestampsMs.length);
      let next = 0;
      for (const { histogram } of histogramSamples(histograms)) {
        values[next++] = histogramQuantile(percentile / 100, histogram);
        buckets += 1 + histogram.buckets.length;
        if (buckets < bucketsPerTurn) continue;
        buckets = 0;
        await nextQueryTurn(signal);
        signal.throwIfAborted();
      }
      results.push({ labels: labels.with("percentile", `p${percentile}`), timestampsMs, values });
    }
  }
  return results;
}
