import { type BucketLayout, customBucketsSchema, type HistogramRun, ResetHint } from "@mon/promql/histograms";
import { wordsOf } from "@mon/store/internal";
import { BitWriter, XorWriter } from "../bit-writer.ts";
import { chunkHints, longThreshold, varbitWidths } from "./chunk-format.ts";
import { spansOf } from "./spans.ts";

/** No number of a chunk takes more than 77 bits. */
const numberBytesMax = 10;
/** A chunk with many buckets has fewer samples, so that it fits into a frame. */
const chunkValuesMax = 16_384;

/** Returns the end of the chunk that begins at `start`. Readers assume that no counter is reset within a chunk. */
export function histogramChunkEnd(
  { resetHints, counts, zeroCounts, buckets }: HistogramRun,
  start: number,
  limit: number,
): number {
  const columns = [counts, zeroCounts, ...buckets];
  const last = Math.min(limit, start + Math.ceil(chunkValuesMax / columns.length));
  const continuesAt = (i: number): boolean =>
    resetHints[start] === ResetHint.gauge
      ? resetHints[i] === ResetHint.gauge
      : resetHints[i] === ResetHint.unknown && columns.every((column) => column[i]! >= column[i - 1]!);
  let end = start + 1;
  while (end < last && continuesAt(end)) end++;
  return end;
}

/** Encodes the histograms in [`start`, `end`) as a float histogram chunk of Prometheus. */
export function encodeHistogramChunk(run: HistogramRun, start: number, end: number): Buffer {
  const { layout, timestampsMs } = run;
  const columns = [run.counts, run.zeroCounts, run.sums, ...run.buckets].map(wordsOf);
  const layoutNumbers = 2 * columns.length + layout.customBounds.length;
  const out = new BitWriter(numberBytesMax * (layoutNumbers + (end - start) * (1 + columns.length)));
  out.put(end - start, 16);
  out.put(chunkHints.indexOf(run.resetHints[start] as ResetHint) << 6, 8);
  putLayout(out, layout);
  const writers = columns.map(() => new XorWriter(out));
  for (let i = start, deltaMs = 0; i < end; i++) {
    const nextDeltaMs = i === start ? 0 : timestampsMs[i]! - timestampsMs[i - 1]!;
    putVarbit(out, i === start ? timestampsMs[i]! : nextDeltaMs - deltaMs);
    deltaMs = nextDeltaMs;
    for (let column = 0; column < columns.length; column++) writers[column]!.put(columns[column]!, i);
  }
  return out.end();
}

/** Writes all doubles in full. The format has shorter forms for some, which would save a few bytes in each chunk. */
function putLayout(
  out: BitWriter,
  { schema, zeroThreshold, positiveIndexes, negativeIndexes, customBounds }: BucketLayout,
): void {
  const putDouble = (value: number): void => new XorWriter(out).put(wordsOf(Float64Array.of(value)), 0);
  out.put(longThreshold, 8);
  putDouble(zeroThreshold);
  putVarbit(out, schema);
  for (const spans of [positiveIndexes, negativeIndexes].map(spansOf)) {
    putVarbit(out, spans.length);
    for (const { length, offset } of spans) {
      putVarbit(out, length);
      putVarbit(out, offset);
    }
  }
  if (schema !== customBucketsSchema) return;
  putVarbit(out, customBounds.length);
  for (const bound of customBounds) {
    out.put(0, 1);
    putDouble(bound);
  }
}

/** Writes a safe integer. One that is not negative can be read both as signed and as unsigned. */
function putVarbit(out: BitWriter, value: number): void {
  const ones = varbitWidths.findIndex((width) => Math.abs(value) < 2 ** (width - 1));
  const width = varbitWidths[ones]!;
  out.put(~1, ones + 1);
  if (width > 32) out.put(Math.floor(value / 2 ** 32), width - 32);
  out.put(value, Math.min(width, 32));
}
