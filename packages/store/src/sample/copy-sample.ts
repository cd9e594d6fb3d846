import { tag } from "./tag.ts";
import { fieldEnd, varintEnd } from "./wire-walk.ts";

/**
 * Copies a canonical sample and replaces its value. Canonical bytes omit +0, so a copy with that value only identifies the
 * series.
 *
 * @param low - the lower half of the value's bits
 * @returns where the copy ends
 */
export function copySample(
  source: Uint8Array,
  start: number,
  target: Uint8Array,
  to: number,
  low: number,
  high: number,
): number {
  const end = fieldEnd(source, start);
  const name = varintEnd(source, start + 1);
  const nameEnd = fieldEnd(source, name);
  const rest = nameEnd < end && source[nameEnd] === tag.value ? nameEnd + 9 : nameEnd;
  const hasValue = (low | high) !== 0;
  let at = to;
  target[at++] = tag.samples;
  let length = nameEnd - name + (hasValue ? 9 : 0) + end - rest;
  for (; length >= 0x80; length >>>= 7) target[at++] = (length & 0x7f) | 0x80;
  target[at++] = length;
  for (let i = name; i < nameEnd; i++) target[at++] = source[i]!;
  if (hasValue) {
    target[at++] = tag.value;
    for (let shift = 0; shift < 32; shift += 8) target[at++] = low >>> shift;
    for (let shift = 0; shift < 32; shift += 8) target[at++] = high >>> shift;
  }
  target.set(source.subarray(rest, end), at);
  return at + end - rest;
}
