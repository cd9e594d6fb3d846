import type { SeriesSamples } from "@mon/promql";
import { chunkEncodings } from "./histograms/chunk-format.ts";
import { encodeHistogramChunk, histogramChunkEnd } from "./histograms/encode-chunk.ts";
import { block, number } from "./proto-writer.ts";
import { chunkSamplesMax, encodeXorChunk } from "./xor-chunk.ts";

/** Yields the field `chunks` of a `prometheus.ChunkedSeries`. The chunks of floats and of histograms are in order, and do not overlap. */
export function* chunksOf({
  timestampsMs,
  values,
  histograms = [],
}: SeriesSamples): Generator<Buffer, void, void> {
  let float = 0;
  function* floatsBefore(limitMs: number): Generator<Buffer, void, void> {
    while (float < values.length && timestampsMs[float]! <= limitMs) {
      const start = float;
      float = chunkEnd(timestampsMs, start, limitMs);
      yield chunkField(
        timestampsMs.subarray(start, float),
        chunkEncodings.xor,
        encodeXorChunk(timestampsMs, values, start, float),
      );
    }
  }
  for (const run of histograms) {
    for (let start = 0, end = 0; start < run.timestampsMs.length; start = end) {
      yield* floatsBefore(run.timestampsMs[start]!);
      end = histogramChunkEnd(run, start, chunkEnd(run.timestampsMs, start, timestampsMs[float]));
      yield chunkField(
        run.timestampsMs.subarray(start, end),
        chunkEncodings.floatHistogram,
        encodeHistogramChunk(run, start, end),
      );
    }
  }
  yield* floatsBefore(Number.POSITIVE_INFINITY);
}

/** Returns the end of the longest chunk from `start` that has no sample after `limitMs`. */
function chunkEnd(timestampsMs: Float64Array, start: number, limitMs = Number.POSITIVE_INFINITY): number {
  let end = Math.min(start + chunkSamplesMax, timestampsMs.length);
  while (timestampsMs[end - 1]! > limitMs) end--;
  return end;
}

function chunkField(timestampsMs: Float64Array, encoding: number, data: Buffer): Buffer {
  return block(
    0x12,
    number(0x08, timestampsMs[0]!),
    number(0x10, timestampsMs.at(-1)!),
    number(0x18, encoding),
    block(0x22, data),
  );
}
