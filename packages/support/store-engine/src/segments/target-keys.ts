/** Works on the keys of targets as UTF-8, such as `["web-1","instance","web-1:9100"]`, so that a search needs no object for a target. */
import type { Label } from "@mon/store";
import { hashOf } from "./byte-table.ts";
import { stringEnd } from "./key-parser.ts";
import { partFromKey, type SeriesPart, targetLabels } from "./series-parts.ts";

/** Keys that follow each other in memory. */
export interface TargetKeys {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Returns the offset of a key. It ends where the next one starts. */
  startOf(index: number): number;
}

const quote = 0x22;
const comma = 0x2c;
/** A key starts with a bracket and a quote. */
export const idOffset = 2;

const labelNames = [...targetLabels];

/** Returns the end of the host id in the key at `start`. A host id has no character that JSON escapes. */
export function idEndOf(bytes: Uint8Array, start: number): number {
  let at = start + idOffset;
  while (at < bytes.length && bytes[at] !== quote) at++;
  return at;
}

/** Compares two ranges of bytes. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const length = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < length; i++)
    if (a[aStart + i] !== b[bStart + i]) return a[aStart + i]! - b[bStart + i]!;
  return aEnd - aStart - (bEnd - bStart);
}

/** Compares the host ids of two keys. The quote that ends an id sorts before all characters of ids. */
export function compareHostIds(keys: TargetKeys, a: number, b: number): number {
  const { bytes } = keys;
  for (let i = keys.startOf(a) + idOffset, j = keys.startOf(b) + idOffset; ; i++, j++) {
    const byte = bytes[i]!;
    if (byte !== bytes[j]) return byte - bytes[j]!;
    if (byte === quote) return 0;
  }
}

/** Compares two keys as strings, by which segments are sorted. In UTF-16, characters of four bytes come before U+E000 to U+FFFF. */
export function compareKeys(keys: TargetKeys, a: number, b: number): number {
  const { bytes } = keys;
  const aEnd = keys.startOf(a + 1);
  const bEnd = keys.startOf(b + 1);
  let i = keys.startOf(a);
  let j = keys.startOf(b);
  for (; i < aEnd && j < bEnd; i++, j++) {
    const left = bytes[i]!;
    const right = bytes[j]!;
    if (left === right) continue;
    return left >= 0xee && right >= 0xee && left >= 0xf0 !== right >= 0xf0 ? right - left : left - right;
  }
  return aEnd - i - (bEnd - j);
}

/** Returns a string as it appears in keys, with its quotes. */
export function quoted(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(JSON.stringify(text)));
}

/**
 * Returns a hash of the value that a label has in a key, or undefined if it has none. It equals `hashOf` of the {@link quoted} value.
 *
 * @param label - {@link quoted}
 */
export function valueHashOf(keys: TargetKeys, index: number, label: Uint8Array): number | undefined {
  const start = valueStartOf(keys, index, label);
  return start < 0 ? undefined : hashOf(keys.view, start, stringEnd(keys.bytes, start));
}

/** Returns whether the value of a label equals the host id of a key, or undefined if it has none. @param label - {@link quoted} */
export function isValueOwnId(keys: TargetKeys, index: number, label: Uint8Array): boolean | undefined {
  const { bytes } = keys;
  const start = valueStartOf(keys, index, label);
  if (start < 0) return undefined;
  const key = keys.startOf(index);
  return compareBytes(bytes, start, stringEnd(bytes, start), bytes, key + 1, idEndOf(bytes, key) + 1) === 0;
}

/** Returns the offset of the quote that begins a label's value, or −1. */
function valueStartOf(keys: TargetKeys, index: number, label: Uint8Array): number {
  const { bytes } = keys;
  for (let at = idEndOf(bytes, keys.startOf(index)) + 1; bytes[at] === comma; ) {
    const nameEnd = stringEnd(bytes, at + 1);
    if (compareBytes(bytes, at + 1, nameEnd, label, 0, label.length) === 0) return nameEnd + 1;
    at = stringEnd(bytes, nameEnd + 1);
  }
  return -1;
}

/** Returns the hash that {@link valueHashOf} would give for a value that equals the host id of a key. */
export function idHashOf(keys: TargetKeys, index: number): number {
  const start = keys.startOf(index);
  return hashOf(keys.view, start + 1, idEndOf(keys.bytes, start) + 1);
}

/** Decodes a key. Few keys have escapes, and the others are cut apart several times faster than they are parsed. */
export function targetFromKey(key: string): SeriesPart {
  if (key.includes("\\")) return partFromKey(key);
  let end = key.indexOf('"', idOffset);
  const name = key.slice(idOffset, end);
  let labels: Label[] = [];
  while (key.charCodeAt(end + 1) === comma) {
    const nameEnd = key.indexOf('"', end + 3);
    const label = key.slice(end + 3, nameEnd);
    end = key.indexOf('"', nameEnd + 3);
    if (nameEnd < 0 || end < 0) throw new RangeError(`the key of a target is malformed: ${key}`);
    // The constant names compare faster than their copies.
    const one = { name: labelNames[labelNames.indexOf(label)] ?? label, value: key.slice(nameEnd + 3, end) };
    labels = labels.length === 0 ? [one] : [...labels, one];
  }
  return { key, name, labels };
}
