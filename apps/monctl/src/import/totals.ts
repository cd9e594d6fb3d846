import { sampleCountOf } from "@mon/prometheus";
import { bitsOf, metricNameOf, type SeriesSamples, staleMarkerBits } from "@mon/prometheus/formats";

/** The samples that were rejected for one reason. */
export interface Rejected {
  readonly reason: string;
  readonly samples: number;
  readonly oldestMs: number;
  readonly example: string;
}

/** The count and time span of a metric's samples. Like a query, the count excludes stale markers and duplicates. */
export interface MetricCount {
  samples: number;
  firstMs: number;
  lastMs: number;
}

/** The counts of samples that an import, or one step of it, has read. */
export interface Totals {
  /** The samples that passed the filters. Each ends up stored, duplicate or rejected. */
  read: number;
  /** The samples of files that are outside `--start` and `--end`, or whose value is text. */
  filtered: number;
  stored: number;
  duplicate: number;
  /** The rejected samples, by reason. */
  readonly rejected: Map<string, Rejected>;
  /** The counts by metric name in the source. */
  readonly metrics: Map<string, MetricCount>;
  /** Maps a metric's name in the source to its stored name, if the two differ. */
  readonly renamed: Map<string, string>;
}

export function emptyTotals(): Totals {
  return {
    read: 0,
    filtered: 0,
    stored: 0,
    duplicate: 0,
    rejected: new Map(),
    metrics: new Map(),
    renamed: new Map(),
  };
}

export function addTotals(totals: Totals, step: Totals): void {
  totals.read += step.read;
  totals.stored += step.stored;
  totals.filtered += step.filtered;
  totals.duplicate += step.duplicate;
  for (const rejected of step.rejected.values()) addRejected(totals, rejected);
  for (const [name, count] of step.metrics) addCount(totals, name, count);
  for (const [name, storedName] of step.renamed) totals.renamed.set(name, storedName);
}

export function addRejected({ rejected }: Totals, more: Rejected): void {
  const known = rejected.get(more.reason) ?? { ...more, samples: 0 };
  const oldestMs = Math.min(known.oldestMs, more.oldestMs);
  rejected.set(more.reason, { ...known, samples: known.samples + more.samples, oldestMs });
}

/** Yields the series unchanged, and adds their samples to `totals`. */
export async function* counting(
  source: AsyncIterable<SeriesSamples>,
  totals: Totals,
): AsyncGenerator<SeriesSamples, void, void> {
  let previous = { key: "", lastMs: 0, lastHistogramMs: 0 };
  for await (const series of source) {
    const { labels, timestampsMs, values, histograms = [] } = series;
    // A server sends the pieces of a long series one after another. They overlap if it has several copies of the series.
    const key = JSON.stringify(labels);
    let lastMs = key === previous.key ? previous.lastMs : Number.NEGATIVE_INFINITY;
    const count = { samples: 0, firstMs: Number.POSITIVE_INFINITY, lastMs: Number.NEGATIVE_INFINITY };
    const bits = bitsOf(values);
    for (let i = 0; i < values.length; i++) {
      const timestampMs = timestampsMs[i]!;
      count.firstMs = Math.min(count.firstMs, timestampMs);
      count.lastMs = Math.max(count.lastMs, timestampMs);
      if (timestampMs <= lastMs) continue;
      lastMs = timestampMs;
      if (!Number.isNaN(values[i]) || bits[i] !== staleMarkerBits) count.samples++;
    }
    let lastHistogramMs = key === previous.key ? previous.lastHistogramMs : Number.NEGATIVE_INFINITY;
    for (const { timestampMs } of histograms) {
      count.firstMs = Math.min(count.firstMs, timestampMs);
      count.lastMs = Math.max(count.lastMs, timestampMs);
      if (timestampMs > lastHistogramMs) count.samples++;
      lastHistogramMs = Math.max(lastHistogramMs, timestampMs);
    }
    previous = { key, lastMs, lastHistogramMs };
    totals.read += sampleCountOf(series);
    if (sampleCountOf(series) > 0) addCount(totals, metricNameOf(labels), count);
    yield series;
  }
}

/** The first and the last timestamp that were read; undefined if there was no sample. */
export function spanOf({ metrics }: Totals): Pick<MetricCount, "firstMs" | "lastMs"> | undefined {
  return metrics.size === 0 ? undefined : [...metrics.values()].reduce(joined);
}

function addCount({ metrics }: Totals, name: string, more: MetricCount): void {
  const known = metrics.get(name);
  metrics.set(name, known === undefined ? more : joined(known, more));
}

function joined(a: MetricCount, b: MetricCount): MetricCount {
  return {
    samples: a.samples + b.samples,
    firstMs: Math.min(a.firstMs, b.firstMs),
    lastMs: Math.max(a.lastMs, b.lastMs),
  };
}
