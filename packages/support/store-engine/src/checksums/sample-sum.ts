import { type Hash64, murmur3 } from "@mon/store/internal";
import { hourOf } from "../segments/format.ts";
import type { SeriesPart } from "../segments/series-parts.ts";

/**
 * The checksum of some samples of a partition: the sum of their hashes, in two halves of 32 bits. It does not depend on their order, so
 * the checksums of the head and of each segment can be added. It is part of the segment format, and of the protocol between brokers.
 */
export class SampleSum {
  readonly blockStartMs: number;
  low = 0;
  high = 0;
  readonly #hour: number;
  #seedLow = 0;
  #seedHigh = 0;

  constructor(blockStartMs: number) {
    this.blockStartMs = blockStartMs;
    this.#hour = hourOf(blockStartMs) | 0;
  }

  /** Sets the series of the following samples. Both arguments come from {@link hashOfPart}. */
  beginSeries(shape: Hash64, target: Hash64): void {
    this.#seedLow = (shape.low - target.high) | 0;
    this.#seedHigh = (shape.high + target.low + this.#hour) | 0;
  }

  /** The value is given as its two words, because a number may lose the payload of a NaN. */
  add(timestampMs: number, valueLow: number, valueHigh: number, flags: number): void {
    let a = mix(this.#seedLow ^ (timestampMs - this.blockStartMs));
    let b = mix((this.#seedHigh + a) | 0);
    a = mix(((a ^ valueLow) + b) | 0);
    b = mix(((b ^ valueHigh) + a) | 0);
    this.low = (this.low + mix(((a ^ flags) + b) | 0)) | 0;
    this.high = (this.high + b) | 0;
  }
}

export function hashOfPart({ key }: Pick<SeriesPart, "key">): Hash64 {
  const { low, high } = murmur3(Buffer.from(key));
  return { low: low | 0, high: high | 0 };
}

/** MurmurHash3's finalizer. It is a bijection, so a different value always changes the hash of a sample. */
function mix(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}
