import { wordsOf } from "@mon/store/internal";
import { BitWriter, XorWriter } from "./bit-writer.ts";

/** The number of samples per chunk, as in Prometheus. */
export const chunkSamplesMax = 120;

/** Maximum encoded size of a sample: 4 + 64 bits for the timestamp, and 13 + 64 bits for the value. */
const sampleBytesMax = 19;

/** The size classes of a timestamp's delta of deltas: its width, the prefix that selects it, and the prefix's length. */
const differences = [
  { bits: 14, prefix: 0b10, prefixBits: 2 },
  { bits: 17, prefix: 0b110, prefixBits: 3 },
  { bits: 20, prefix: 0b1110, prefixBits: 4 },
] as const;

/**
 * Encodes samples as a Prometheus XOR chunk: the sample count, then timestamps as deltas of deltas, and values as the XOR with
 * the previous value.
 *
 * @param start - the index of the first sample
 * @param end - the index after the last sample; a chunk holds at most 65,535 samples
 * @see https://github.com/prometheus/prometheus/blob/main/tsdb/docs/format/chunks.md
 */
export function encodeXorChunk(
  timestampsMs: Float64Array,
  values: Float64Array,
  start: number,
  end: number,
): Buffer {
  const out = new BitWriter(2 + (end - start) * sampleBytesMax);
  out.put(end - start, 16);
  const words = wordsOf(values);
  const first = timestampsMs[start]!;
  out.varint(first < 0 ? -2 * first - 1 : 2 * first);
  const column = new XorWriter(out);
  column.put(words, start);
  let deltaMs = 0;
  for (let i = start + 1; i < end; i++) {
    const nextDeltaMs = timestampsMs[i]! - timestampsMs[i - 1]!;
    if (i === start + 1) out.varint(nextDeltaMs);
    else putDifference(out, nextDeltaMs - deltaMs);
    deltaMs = nextDeltaMs;
    column.put(words, i);
  }
  return out.end();
}

function putDifference(out: BitWriter, difference: number): void {
  if (difference === 0) {
    out.put(0, 1);
    return;
  }
  for (const { bits, prefix, prefixBits } of differences) {
    const most = 2 ** (bits - 1);
    if (difference <= -most || difference > most) continue;
    out.put(prefix, prefixBits);
    out.put(difference, bits);
    return;
  }
  out.put(0b1111, 4);
  out.put(Math.floor(difference / 2 ** 32), 32);
  out.put(difference, 32);
}
