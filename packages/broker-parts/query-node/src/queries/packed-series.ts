import { nextQueryTurn } from "@mon/base/node";
import { Labels, type SeriesSamples } from "@mon/promql";
import type { HistogramRun } from "@mon/promql/histograms";
import { copyRuns, runBytes } from "@mon/promql/internal";
import type { MemoryAccount } from "@mon/store/internal";
import { type PackedRuns, packRuns, unpackRuns } from "@mon/store/internal";

/** Series in the form in which they cross threads. Structured cloning would copy the whole buffer behind each of their arrays. */
export interface PackedSeries extends PackedRuns {
  /** The keys of the label sets. */
  readonly keys: readonly string[];
  /** The native histograms, by the index of their series. */
  readonly histograms: ReadonlyMap<number, readonly HistogramRun[]>;
}

/** The number of series that are unpacked in one turn. */
const seriesPerTurn = 1_000;
const transferredBytesMin = 65_536;

/** @param transfer - receives the buffers of the result */
export function packSeries(
  series: readonly SeriesSamples[],
  transfer: ArrayBuffer[],
  memory: MemoryAccount,
): PackedSeries {
  const runs = packRuns(series, (bytes) => memory.hold(bytes));
  transfer.push(runs.numbers.buffer, runs.layout.buffer);
  const histograms = new Map<number, HistogramRun[]>();
  for (let i = 0; i < series.length; i++) {
    const own = series[i]!.histograms;
    if (own === undefined) continue;
    memory.hold(runBytes(own));
    const copies = copyRuns(own);
    histograms.set(i, copies);
    // Small buffers are cloned, because Node checks a transfer list in quadratic time. A copy is never in shared memory.
    for (const { counts } of copies)
      if (counts.buffer.byteLength >= transferredBytesMin) transfer.push(counts.buffer as ArrayBuffer);
  }
  return { ...runs, histograms, keys: series.map(({ labels }) => labels.key) };
}

/** Returns the memory that {@link packSeries} has counted. */
export function packedBytes({ numbers, layout, histograms }: PackedSeries): number {
  return [...histograms.values()].reduce(
    (bytes, runs) => bytes + runBytes(runs),
    numbers.byteLength + layout.byteLength,
  );
}

export async function unpackSeries(packed: PackedSeries, signal: AbortSignal): Promise<SeriesSamples[]> {
  const { keys } = packed;
  const series: SeriesSamples[] = [];
  for (let first = 0; first < keys.length; first += seriesPerTurn) {
    if (first > 0) await nextQueryTurn(signal);
    for (const { timestampsMs, values, skipped } of unpackRuns(
      packed,
      first,
      Math.min(first + seriesPerTurn, keys.length),
    ))
      series.push({ labels: Labels.fromKey(keys[series.length]!), timestampsMs, values, skipped });
  }
  for (const [index, histograms] of packed.histograms) series[index] = { ...series[index]!, histograms };
  return series;
}
