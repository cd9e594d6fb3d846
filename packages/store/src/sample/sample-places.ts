import { tag } from "./tag.ts";
import { fieldEnd, varintEnd } from "./wire-walk.ts";

/** For each sample of a fragment, the index of its value and its flags. */
export interface SamplePlaces {
  /** The index among the fragment's stored values; −1 for +0, which is omitted. */
  readonly values: Int32Array;
  readonly flags: Uint32Array;
}

/** Finds the samples of canonical bytes; names, labels and kinds are passed over. O(bytes). */
export function samplePlacesOf(bytes: Uint8Array): SamplePlaces {
  const values: number[] = [];
  const flags: number[] = [];
  let valueCount = 0;
  for (let position = 0; position < bytes.length; ) {
    const end = fieldEnd(bytes, position);
    position = fieldEnd(bytes, varintEnd(bytes, position + 1));
    const hasValue = position < end && bytes[position] === tag.value;
    if (hasValue) position += 9;
    values.push(hasValue ? valueCount++ : -1);
    while (position < end && bytes[position] === tag.labels) position = fieldEnd(bytes, position);
    if (position < end && bytes[position] === tag.kind) position = varintEnd(bytes, position + 1);
    flags.push(position < end ? varintAt(bytes, position + 1) : 0);
    position = end;
  }
  return { values: Int32Array.from(values), flags: Uint32Array.from(flags) };
}

function varintAt(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let position = start, shift = 0; ; shift += 7) {
    const byte = bytes[position++]!;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value >>> 0;
  }
}
