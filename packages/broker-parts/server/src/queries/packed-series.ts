import { nextQueryTurn } from "@mon/base/internal";
import { Labels, type SeriesSamples } from "@mon/promql";
import type { MemoryAccount } from "@mon/store";
import { type PackedRuns, packRuns, unpackRuns } from "@mon/store/internal";

/** Series in the form in which they cross threads. Structured cloning would copy the whole buffer behind each of their arrays. */
export interface PackedSeries extends PackedRuns {
  /** The keys of the label sets. */
  readonly keys: readonly string[];
}

/** The number of series that are unpacked in one turn. */
const seriesPerTurn = 1_000;

/** @param transfer - receives the buffers of the result */
export function packSeries(
  series: readonly SeriesSamples[],
  transfer: ArrayBuffer[],
  memory: MemoryAccount,
): PackedSeries {
  const runs = packRuns(series, (bytes) => memory.hold(bytes));
  transfer.push(runs.numbers.buffer, runs.layout.buffer);
  return { ...runs, keys: series.map(({ labels }) => labels.key) };
}

/** Returns the memory that {@link packSeries} has counted. */
export function packedBytes({ numbers, layout }: PackedSeries): number {
  return numbers.byteLength + layout.byteLength;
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
  return series;
}
