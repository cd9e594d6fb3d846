/** Hashes of encoded series. They are never stored, and they do not resist deliberate collisions. */
import { Kind } from "../sample/sample.ts";
import { tag } from "../sample/tag.ts";
import { fieldEnd } from "../sample/wire-walk.ts";
import { instanceValueFieldIn } from "./series-limits.ts";

/** The hash by which a dictionary tells the names of metrics apart. */
export function nameHashOf(name: string): number {
  const { buffer, length } = new TextEncoder().encode(name);
  return hashOf(new DataView(buffer), 0, length, 0);
}

/** Computes {@link nameHashOf} from an encoded name field. */
export function nameFieldHash(view: DataView, start: number, end: number): number {
  let text = start + 2;
  while (text < end && view.getUint8(text - 1) >= 0x80) text++;
  return hashOf(view, text, end, 0);
}

/** Hashes the fields of a sample that follow its value. */
export function restHash(view: DataView, start: number, end: number): number {
  return hashOf(view, start, end, 1);
}

function hashOf(view: DataView, start: number, end: number, seed: number): number {
  let hash = seed;
  let at = start;
  for (; at + 4 <= end; at += 4) hash = mixFirst(hash, view.getInt32(at, true));
  for (; at < end; at++) hash = mixFirst(hash, view.getUint8(at));
  return hash;
}

/**
 * The number of words in the long hash of a series. The first two are a 64-bit hash of its name and labels. The third is a hash of
 * its kind and flags, which is never 0, and is odd if the series has a label `instance`.
 */
export const longHashWords = 3;

/** The third word of the long hash of a counter that has a label `instance` and no flags. */
export const instanceCounterWord: number =
  (restHash(new DataView(Uint8Array.of(tag.kind, Kind.counter).buffer), 0, 2) << 2) | 3;

/** Encoded text, and a view of the same memory. */
interface Texts {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** Writes the long hash of a canonical sample, given the offsets of its name field and of the fields that follow its value. */
export function putLongHash(
  { bytes, view }: Texts,
  name: number,
  rest: number,
  end: number,
  hashes: Int32Array,
  at: number,
): void {
  let labelsEnd = rest;
  while (labelsEnd < end && bytes[labelsEnd] === tag.labels) labelsEnd = fieldEnd(bytes, labelsEnd);
  hashes[at] = hashes[at + 1] = 0;
  mixBoth(view, name, Math.min(fieldEnd(bytes, name), bytes.length), hashes, at);
  mixBoth(view, rest, Math.min(labelsEnd, end), hashes, at);
  const hasInstance = instanceValueFieldIn(bytes, rest, end) >= 0;
  hashes[at + 2] = (restHash(view, labelsEnd, end) << 2) | (hasInstance ? 3 : 2);
}

function mixBoth(view: DataView, start: number, end: number, hashes: Int32Array, index: number): void {
  let first = hashes[index]!;
  let second = hashes[index + 1]!;
  for (let at = start; at < end; ) {
    const isWord = at + 4 <= end;
    const word = isWord ? view.getInt32(at, true) : view.getUint8(at);
    first = mixFirst(first, word);
    second = mixSecond(second, word);
    at += isWord ? 4 : 1;
  }
  hashes[index] = first;
  hashes[index + 1] = second;
}

/** Adds a word to the first half of a 64-bit hash. */
export function mixFirst(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/** Adds a word to the second half of a 64-bit hash. */
export function mixSecond(hash: number, word: number): number {
  const product = Math.imul(hash + (word ^ (word >>> 16)), 0x85ebca6b);
  return product ^ (product >>> 13);
}
