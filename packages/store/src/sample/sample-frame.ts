import { tag } from "./tag.ts";
import { fieldEnd, varintEnd } from "./wire-walk.ts";

/** Bytes that a value takes with its tag: canonical bytes leave it out when it is 0 (R2). */
const valueBytes = 9;

/**
 * What samples of the same series have in common: their canonical bytes, all values and flags 0. With the values of one instant it
 * gives the bytes of a fragment without flags, whichever of them are 0.
 */
export class SampleFrame {
  readonly bytes: Uint8Array;
  /** For each sample: where its fields begin, where its value stands when it has one, and where they end. */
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
   * @param values - a bit for each sample, set unless its value is 0, the first one the most significant of its byte; then the values
   * whose bits are set, eight bytes each, as {@link Layout.takeValues} gives them
   * @returns undefined when there are more or fewer bytes than that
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
