import { compareBits } from "@mon/store/internal";
import type { Histogram } from "./histogram/histogram.ts";
import { type HistogramRun, histogramRuns, histogramSamples, withoutTimestamps } from "./histogram/run.ts";
import type { SeriesSamples } from "./source.ts";

/**
 * Merges the pieces of one series, which have equal labels. Where pieces have the same timestamp, the value that a store would keep
 * wins (R4). O(samples) when the pieces follow each other in time, and O(samples × log pieces) otherwise.
 *
 * @param pieces - at least one; those that were reduced must not `overlap`
 */
export function mergeSeries(pieces: readonly SeriesSamples[]): SeriesSamples {
  if (pieces.length === 1) return pieces[0]!;
  if (pieces.some(({ histograms }) => histograms !== undefined)) return mergeMixed(pieces);
  if (!overlap(pieces)) return concatenated(pieces);
  const half = pieces.length >> 1;
  return interleaved(mergeSeries(pieces.slice(0, half)), mergeSeries(pieces.slice(half)));
}

/** At the same timestamp, a histogram wins over a float or a stale marker. */
function mergeMixed(pieces: readonly SeriesSamples[]): SeriesSamples {
  const histograms = mergeRuns(pieces.flatMap((piece) => piece.histograms ?? []));
  const floats = mergeSeries(pieces.map((piece) => ({ ...piece, histograms: undefined })));
  if (floats.values.length === 0) return { ...floats, histograms };
  return { labels: floats.labels, ...withoutTimestamps(floats, histograms), histograms };
}

/** At the same timestamp, the histogram with the higher count wins, and then that with the higher sum. */
function mergeRuns(all: readonly HistogramRun[]): HistogramRun[] {
  const runs = all.toSorted((a, b) => a.timestampsMs[0]! - b.timestampsMs[0]!);
  if (runs.every((run, i) => i === 0 || run.timestampsMs[0]! > runs[i - 1]!.timestampsMs.at(-1)!))
    return runs;
  const winners = new Map<number, Histogram>();
  for (const { timestampMs, histogram } of histogramSamples(runs)) {
    const other = winners.get(timestampMs);
    if (other === undefined || (histogram.count - other.count || histogram.sum - other.sum) > 0)
      winners.set(timestampMs, histogram);
  }
  const samples = Array.from(winners, ([timestampMs, histogram]) => ({ timestampMs, histogram }));
  return histogramRuns(samples.sort((a, b) => a.timestampMs - b.timestampMs));
}

/** Returns whether the time ranges of the floats of any two pieces overlap. */
export function overlap(pieces: readonly SeriesSamples[]): boolean {
  return inOrder(pieces).some(
    (piece, i, all) => i > 0 && piece.timestampsMs[0]! <= all[i - 1]!.timestampsMs.at(-1)!,
  );
}

function inOrder(pieces: readonly SeriesSamples[]): SeriesSamples[] {
  return pieces
    .filter(({ values }) => values.length > 0)
    .sort((a, b) => a.timestampsMs[0]! - b.timestampsMs[0]!);
}

function concatenated(pieces: readonly SeriesSamples[]): SeriesSamples {
  const length = pieces.reduce((sum, { values }) => sum + values.length, 0);
  const [timestampsMs, values] = [new Float64Array(length), new Float64Array(length)];
  const skipped = pieces.some((piece) => piece.skipped !== undefined) ? new Float64Array(length) : undefined;
  let end = 0;
  for (const piece of inOrder(pieces)) {
    // `set` copies raw bits between arrays of the same type, so stale markers are preserved.
    timestampsMs.set(piece.timestampsMs, end);
    values.set(piece.values, end);
    if (piece.skipped !== undefined) skipped!.set(piece.skipped, end);
    end += piece.values.length;
  }
  return { labels: pieces[0]!.labels, timestampsMs, values, skipped };
}

function interleaved(a: SeriesSamples, b: SeriesSamples): SeriesSamples {
  const timestampsMs = new Float64Array(a.values.length + b.values.length);
  const values = new Float64Array(timestampsMs.length);
  const [words, wordsOfA, wordsOfB] = [wordsOf(values), wordsOf(a.values), wordsOf(b.values)];
  let length = 0;
  for (let i = 0, j = 0; i < a.values.length || j < b.values.length; length++) {
    const timeOfA = a.timestampsMs[i] ?? Number.POSITIVE_INFINITY;
    const timeOfB = b.timestampsMs[j] ?? Number.POSITIVE_INFINITY;
    const isFromA =
      timeOfA === timeOfB
        ? compareBits(wordsOfA[2 * i + 1]!, wordsOfA[2 * i]!, 0, wordsOfB[2 * j + 1]!, wordsOfB[2 * j]!, 0) >=
          0
        : timeOfA < timeOfB;
    timestampsMs[length] = Math.min(timeOfA, timeOfB);
    words[2 * length] = isFromA ? wordsOfA[2 * i]! : wordsOfB[2 * j]!;
    words[2 * length + 1] = isFromA ? wordsOfA[2 * i + 1]! : wordsOfB[2 * j + 1]!;
    if (timeOfA <= timeOfB) i++;
    if (timeOfB <= timeOfA) j++;
  }
  return {
    labels: a.labels,
    timestampsMs: timestampsMs.subarray(0, length),
    values: values.subarray(0, length),
  };
}

/** Views the values as 32-bit words, low word first. A stale marker is a NaN whose bits may be lost if read as a number. */
function wordsOf(values: Float64Array): Uint32Array {
  return new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
}
