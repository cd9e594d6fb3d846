/** The names and the checksum of the parts of a native histogram, as `docs/formats/histograms.md` defines them. */
import { wordsOf } from "@mon/store/internal";

/** The columns of some histograms by the name of their part. They have the same length, and an absent one is all zeros. */
export type Parts = Map<string, Float64Array>;

export const partNames = {
  count: "count",
  sum: "sum",
  zeroCount: "zero",
  schema: "schema",
  zeroThreshold: "threshold",
  resetHint: "hint",
  boundCount: "length",
} as const;

/** The first characters of the parts whose names end in an index. No other name begins with one of them. */
export const partPrefixes = { positive: "p", negative: "n", bound: "b" } as const;

/** Returns the index in which the name of a part ends. It is faster than `Number`, which needs a substring. */
export function indexOfPart(name: string): number {
  const isNegative = name[1] === "-";
  let index = 0;
  for (let i = isNegative ? 2 : 1; i < name.length; i++) index = 10 * index + name.charCodeAt(i) - 0x30;
  return isNegative ? -index : index;
}

/** Returns the 24-bit checksum of each row. It does not depend on the order of the parts, and a value of 0 does not change it. */
export function checksumsOf(parts: Parts, rows: number): Int32Array {
  const sums = new Int32Array(rows);
  // Copying a short column costs less than creating a view of its words.
  const copy = new Float64Array(rows);
  const words = wordsOf(copy);
  parts.forEach((column, name) => {
    // The same histogram may arrive with and without its hint, such as by remote write and by an import.
    if (name === partNames.resetHint) return;
    copy.set(column);
    addColumn(sums, words, factorOf(name));
  });
  for (let row = 0; row < rows; row++) sums[row]! >>>= 8;
  return sums;
}

function addColumn(sums: Int32Array, words: Int32Array, factor: number): void {
  for (let row = 0, { length } = sums; row < length; row++) {
    const word = words[2 * row + 1]! ^ Math.imul(words[2 * row]!, 0x9e37_79b1);
    // The low bits of a small integer's word are zero, and a product would keep them so.
    sums[row] = (sums[row]! + Math.imul(word ^ (word >>> 19), factor)) | 0;
  }
}

function factorOf(name: string): number {
  let hash = 1;
  for (let i = 0; i < name.length; i++) {
    hash = Math.imul(hash ^ name.charCodeAt(i), 0x85eb_ca6b);
    hash ^= hash >>> 15;
  }
  // Without another round, the factors of neighbouring buckets would differ by nearly the same amount.
  hash = Math.imul(hash, 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) | 1;
}
