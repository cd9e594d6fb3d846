import { IdSum } from "../backup/id-sum.ts";
import { type Hash64, murmur3, murmur3Into } from "../bytes/murmur3.ts";
import { WordBuffer } from "../bytes/word-buffer.ts";
import type { SeriesColumn } from "../read/columns.ts";
import { type Series, seriesKey } from "../sample/sample.ts";

const encoder = new TextEncoder();

/** The record that is hashed for each sample: series hash (8 bytes), timestamp (8), value (8) and flags (4), all big-endian. */
const record = new WordBuffer();
record.put(new Uint8Array(28));
const view = new DataView(record.words.buffer);
const recordHash = new Uint32Array(2);

/** Caches series hashes. Consecutive blocks of a host are usually summed with the same series objects. */
const hashes = new WeakMap<Series, Hash64>();

function hashOf(series: Series): Hash64 {
  let hash = hashes.get(series);
  if (hash === undefined) {
    hash = murmur3(encoder.encode(seriesKey(series)));
    hashes.set(series, hash);
  }
  return hash;
}

/**
 * A checksum of the samples that readers see: the sum modulo 2⁶⁴ of hash(series, timestamp, bits of the folded value, flags)
 * (R26). It depends neither on the order of the samples nor on how a store keeps them.
 */
export class FoldedSum {
  readonly #sum = new IdSum();
  /** Samples added. */
  samples = 0;

  /** Adds all samples of a column. O(samples). */
  add({ series, timestampsMs, values, flags }: SeriesColumn): void {
    const key = hashOf(series);
    // A number may lose the payload of a NaN.
    const words = new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
    view.setUint32(0, key.high);
    view.setUint32(4, key.low);
    let high = 0;
    let low = 0;
    for (let i = 0; i < timestampsMs.length; i++) {
      view.setFloat64(8, timestampsMs[i]!);
      view.setUint32(16, words[2 * i + 1]!);
      view.setUint32(20, words[2 * i]!);
      view.setUint32(24, flags[i]!);
      murmur3Into(record, recordHash);
      const added = recordHash[1]! | 0;
      const sum = (low + added) | 0;
      // The carry is computed without a branch, which would be mispredicted half of the time.
      high = (high + (recordHash[0]! | 0) + (((low & added) | ((low | added) & ~sum)) >>> 31)) | 0;
      low = sum;
    }
    this.#sum.add({ idHigh: high >>> 0, idLow: low >>> 0 });
    this.samples += timestampsMs.length;
  }

  /** Whether both have the same sample count and the same sum. */
  equals(other: FoldedSum): boolean {
    return this.samples === other.samples && this.toString() === other.toString();
  }

  /** The sum, as 16 hexadecimal digits. */
  toString(): string {
    return this.#sum.high.toString(16).padStart(8, "0") + this.#sum.low.toString(16).padStart(8, "0");
  }
}
