import { BitReader, XorReader } from "./bit-reader.ts";
import type { SeriesSamples } from "./series-samples.ts";

/** The width in bits of a timestamp's delta of deltas, indexed by the number of leading ones in its prefix. */
const differenceBits = [0, 14, 17, 20, 64] as const;

/**
 * Decodes an XOR chunk of Prometheus; the inverse of `encodeXorChunk`.
 *
 * @throws {MalformedInput} if it is cut off
 * @see https://github.com/prometheus/prometheus/blob/main/tsdb/docs/format/chunks.md
 */
export function decodeXorChunk(bytes: Uint8Array): Pick<SeriesSamples, "timestampsMs" | "values"> {
  const bits = new BitReader(bytes);
  const count = bits.take(16);
  const timestampsMs = new Float64Array(count);
  const values = new Float64Array(count);
  if (count === 0) return { timestampsMs, values };
  const words = new Uint32Array(values.buffer);
  const first = bits.varint();
  timestampsMs[0] = first % 2 === 0 ? first / 2 : -(first + 1) / 2;
  const column = new XorReader(bits);
  column.take(words, 0);
  let deltaMs = 0;
  for (let i = 1; i < count; i++) {
    deltaMs += i === 1 ? bits.varint() : bits.prefixed(differenceBits, true);
    timestampsMs[i] = timestampsMs[i - 1]! + deltaMs;
    column.take(words, i);
  }
  return { timestampsMs, values };
}
