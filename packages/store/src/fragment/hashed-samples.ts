import { Memory } from "@mon/base/internal";
import { longHashWords, putLongHash } from "../catalogue/series-hash.ts";
import { tag } from "../sample/tag.ts";
import { fieldEnd, varintEnd } from "../sample/wire-walk.ts";
import type { Fragment } from "./fragment.ts";
import { slotsOf } from "./slot-fragment.ts";

/** The samples of a fragment without their text. The arrays are valid until the next call of {@link hashedSamplesOf}. */
export interface HashedSamples {
  readonly count: number;
  /** The {@link longHashWords} words of each series' hash. */
  readonly hashes: Int32Array;
  /** The bits of the values, the lower half first. */
  readonly words: Int32Array;
}

let hashes = new Int32Array(0);
let words = new Int32Array(0);

/** Hashes the series of a fragment. The result is the same whether or not the fragment has slots, but slots need no labels. */
export function hashedSamplesOf(fragment: Fragment): HashedSamples {
  const found = slotsOf(fragment);
  if (found !== undefined) {
    reserve(found.count);
    found.dictionary.putLongHashes(found.slots, found.count, hashes);
    return { count: found.count, hashes, words: found.words };
  }
  const { buffer, byteOffset, length } = fragment.bytes;
  const texts = new Memory(new Uint8Array(buffer, byteOffset, length));
  const { bytes, view } = texts;
  let count = 0;
  for (let at = 0, end = fieldEnd(bytes, 0); end <= length; at = end, end = fieldEnd(bytes, at), count++) {
    const name = varintEnd(bytes, at + 1);
    const nameEnd = fieldEnd(bytes, name);
    const hasValue = nameEnd + 9 <= end && bytes[nameEnd] === tag.value;
    reserve(count + 1);
    putLongHash(texts, name, hasValue ? nameEnd + 9 : nameEnd, end, hashes, longHashWords * count);
    words[2 * count] = hasValue ? view.getInt32(nameEnd + 1, true) : 0;
    words[2 * count + 1] = hasValue ? view.getInt32(nameEnd + 5, true) : 0;
  }
  return { count, hashes, words };
}

function reserve(count: number): void {
  if (2 * count <= words.length) return;
  const earlier = { hashes, words };
  hashes = new Int32Array(2 * longHashWords * count);
  words = new Int32Array(4 * count);
  hashes.set(earlier.hashes);
  words.set(earlier.words);
}
