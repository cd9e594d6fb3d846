import { tag } from "./tag.ts";
import { fieldEnd, varintEnd } from "./wire-walk.ts";

/** Bytes that a value takes with its tag: canonical bytes leave it out when it is 0 (R2). */
const valueBytes = 9;

/**
 * A template for fragments with the same series: their canonical bytes with all values and flags 0. Filling in the values of
 * one timestamp gives a fragment without flags. Unlike a layout, a frame does not depend on which values are 0.
 */
export class SampleFrame {
  readonly bytes: Uint8Array;
  /** Three offsets for each sample: the start of its fields, the position for its value, and its end. */
  readonly #places: Uint32Array;

  /** @param bytes - canonical, values and flags 0; kept */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    const places: number[] = [];
    for (let start = 0; start < bytes.length; start = places.at(-1)!) {
      const fields = varintEnd(bytes, start + 1);
      places.push(fields, fieldEnd(bytes, fields), fieldEnd(bytes, start));
    }
    this.#places = Uint32Array.from(places);
  }

  /** How many samples there are. */
  get length(): number {
    return this.#places.length / 3;
  }

  /**
   * The canonical bytes of samples that have these values. O(bytes).
   *
   * @param values - a bitmap with one bit for each sample, most significant first, which is set unless the value is 0; then the
   * non-zero values, eight bytes each, as {@link Layout.takeValues} writes them
   * @returns undefined if the length of `values` does not match its bitmap
   */
  fill(values: Uint8Array): Uint8Array | undefined {
    const places = this.#places;
    const { bytes: source, length } = this;
    let from = Math.ceil(length / 8);
    const target = new Uint8Array(source.length + (valueBytes + 1) * ((values.length - from) >>> 3));
    let to = 0;
    for (let i = 0, place = 0; i < length; i++, place += 3) {
      const start = places[place]!;
      const valueStart = places[place + 1]!;
      const end = places[place + 2]!;
      const hasValue = ((values[i >>> 3]! << (i & 7)) & 0x80) !== 0;
      if (hasValue && from + 8 > values.length) return undefined;
      target[to++] = tag.samples;
      let size = end - start + (hasValue ? valueBytes : 0);
      for (; size >= 0x80; size >>>= 7) target[to++] = (size & 0x7f) | 0x80;
      target[to++] = size;
      for (let at = start; at < valueStart; at++) target[to++] = source[at]!;
      if (hasValue) {
        target[to++] = tag.value;
        for (const last = from + 8; from < last; from++) target[to++] = values[from]!;
      }
      for (let at = valueStart; at < end; at++) target[to++] = source[at]!;
    }
    return from === values.length ? target.subarray(0, to) : undefined;
  }
}
