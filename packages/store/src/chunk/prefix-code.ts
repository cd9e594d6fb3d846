import type { ByteWriter } from "../bytes/byte-writer.ts";
import { type ByteReader, chunkInvalid } from "./byte-reader.ts";

/** The maximum code length in bits. A table of 2^11 entries then decodes any code with one lookup. */
export const codeLengthMax = 11;

/** A canonical Huffman code over symbols called classes. It is built from counts or read, and is reused for each column. */
export class PrefixCode {
  readonly #classCount: number;
  /** The frequency of each class, from which the code is built. */
  readonly counts: Uint32Array;
  /** For each class, code × 16 + length. The code's first bit is the lowest. */
  readonly codes: Uint16Array;
  /** The decoding table, indexed by the next input bits: class × 16 + code length, or 0 if no code starts with these bits. */
  readonly table: Uint16Array = new Uint16Array(1 << codeLengthMax);
  /** The code length of each class in bits; 0 if the class does not occur. */
  readonly #lengths: Uint8Array;
  /** The serialized code lengths, up to the last used class. A 0 followed by a nibble n stands for n + 1 zeros. */
  readonly #nibbles: Uint8Array;
  #nibbleCount = 0;
  /** The classes that occur, ascending. Most columns use few, but those of runs are the last. */
  readonly #used: Uint8Array;
  #usedCount = 0;
  /** Work space: counts and classes, sorted. */
  readonly #order: Float64Array;
  /** Work space: counts, then depths. */
  readonly #weights: Float64Array;
  /** Work space: first the number of codes of length n at index n + 1, then the next code of length n at index n. */
  readonly #next = new Uint16Array(codeLengthMax + 2);

  /** @param classCount - at most 256 */
  constructor(classCount: number) {
    this.#classCount = classCount;
    this.counts = new Uint32Array(classCount);
    this.codes = new Uint16Array(classCount);
    this.#lengths = new Uint8Array(classCount);
    this.#used = new Uint8Array(classCount);
    this.#nibbles = new Uint8Array(2 * classCount);
    this.#order = new Float64Array(classCount);
    this.#weights = new Float64Array(classCount);
  }

  /** Whether any class in [`from`, `to`) occurs. */
  usesAnyOf(from: number, to: number): boolean {
    let i = this.#usedCount - 1;
    while (i >= 0 && this.#used[i]! >= to) i--;
    return i >= 0 && this.#used[i]! >= from;
  }

  /** Computes the code lengths from {@link counts}. @returns the size in bits of the code table and all encoded classes */
  make(): number {
    this.#makeLengths();
    this.#makeNibbles();
    let bits = 8 * (1 + Math.ceil(this.#nibbleCount / 2));
    for (let i = 0; i < this.#classCount; i++) bits += this.counts[i]! * this.#lengths[i]!;
    return bits;
  }

  /** Writes the code lengths, and fills {@link codes}. */
  write(out: ByteWriter): void {
    this.#makeCodes();
    out.byte(Math.ceil(this.#nibbleCount / 2));
    const nibbles = this.#nibbles;
    for (let i = 0; i < this.#nibbleCount; i += 2) out.byte(nibbles[i]! | (nibbles[i + 1]! << 4));
  }

  /**
   * Reads a code and fills its {@link table} as far as its longest code needs.
   *
   * @returns the bit mask for indexing the table
   * @throws {StoreError} STORE_CHUNK_INVALID
   */
  read(reader: ByteReader): number {
    const mask = (1 << this.#readLengths(reader)) - 1;
    if (!this.#makeCodes())
      throw chunkInvalid("the lengths of a code are too short for the number of classes");
    const { codes, table } = this;
    const lengths = this.#lengths;
    table.fill(0, 0, mask + 1);
    for (let n = 0; n < this.#usedCount; n++) {
      const i = this.#used[n]!;
      const length = lengths[i]!;
      const entry = i * 16 + length;
      for (let bits = codes[i]! >>> 4; bits <= mask; bits += 1 << length) table[bits] = entry;
    }
    return mask;
  }

  /** Computes Huffman code lengths for the classes that occur, limited to {@link codeLengthMax}. */
  #makeLengths(): void {
    const { counts } = this;
    const lengths = this.#lengths;
    const order = this.#order;
    const weights = this.#weights;
    lengths.fill(0);
    let used = 0;
    for (let i = 0; i < this.#classCount; i++) {
      if (counts[i] === 0) continue;
      this.#used[used] = i;
      order[used++] = counts[i]! * 256 + i;
    }
    this.#usedCount = used;
    if (used === 0) return;
    const sorted = order.subarray(0, used).sort();
    if (used === 1) {
      lengths[sorted[0]! % 256] = 1;
      return;
    }
    for (let i = 0; i < used; i++) weights[i] = Math.floor(sorted[i]! / 256);
    depthsInPlace(weights, used);
    // Clamping the depths may oversubscribe the code space (Kraft's inequality). In that case, lengthen the codes of the rarest
    // classes until it fits.
    let space = 0;
    for (let i = 0; i < used; i++) {
      weights[i] = Math.min(weights[i]!, codeLengthMax);
      space += 1 << (codeLengthMax - weights[i]!);
    }
    for (let i = 0; space > 1 << codeLengthMax; ) {
      if (weights[i]! < codeLengthMax) {
        weights[i]!++;
        space -= 1 << (codeLengthMax - weights[i]!);
      } else i++;
    }
    for (let i = 0; i < used; i++) lengths[sorted[i]! % 256] = weights[i]!;
  }

  #makeNibbles(): void {
    const lengths = this.#lengths;
    const nibbles = this.#nibbles;
    let last = this.#classCount - 1;
    while (last > 0 && lengths[last] === 0) last--;
    let count = 0;
    for (let i = 0; i <= last; ) {
      if (lengths[i]! > 0) nibbles[count++] = lengths[i++]!;
      else {
        let run = 1;
        while (run < 16 && lengths[i + run] === 0) run++;
        nibbles[count++] = 0;
        nibbles[count++] = run - 1;
        i += run;
      }
    }
    // This pads the last byte if the count is odd.
    nibbles[count] = 0;
    this.#nibbleCount = count;
  }

  /** Reads the lengths of the classes that occur, and leaves the others as they were. @returns the greatest */
  #readLengths(reader: ByteReader): number {
    const lengths = this.#lengths;
    this.#usedCount = 0;
    let longest = 1;
    const { bytes } = reader;
    const size = reader.byte();
    const first = 2 * reader.skip(size);
    const end = first + 2 * size;
    let found = 0;
    for (let i = first; i < end; i++) {
      const length = nibbleAt(bytes, i);
      if (length === 0) {
        if (i + 1 < end) found += nibbleAt(bytes, ++i) + 1;
      } else if (length > codeLengthMax || found >= this.#classCount) {
        throw chunkInvalid(
          `the code table does not hold ${this.#classCount} lengths of at most ${codeLengthMax} bits`,
        );
      } else {
        this.#used[this.#usedCount++] = found;
        lengths[found++] = length;
        if (length > longest) longest = length;
      }
    }
    return longest;
  }

  /** Assigns canonical codes, by length and then by class. @returns false if the lengths do not form a prefix code */
  #makeCodes(): boolean {
    const used = this.#used;
    const lengths = this.#lengths;
    const next = this.#next;
    for (let i = 0; i < next.length; i++) next[i] = 0;
    for (let i = 0; i < this.#usedCount; i++) next[lengths[used[i]!]! + 1]!++;
    for (let length = 1; length <= codeLengthMax; length++) {
      const first = 2 * next[length]!;
      const used = next[length + 1]!;
      if (first + used > 1 << length) return false;
      next[length] = first;
      next[length + 1] = first + used;
    }
    for (let i = 0; i < this.#usedCount; i++) {
      const length = lengths[used[i]!]!;
      this.codes[used[i]!] = (reversed(next[length]!++, length) << 4) | length;
    }
    return true;
  }
}

function nibbleAt(bytes: Uint8Array, index: number): number {
  return (bytes[index >>> 1]! >>> ((index & 1) << 2)) & 15;
}

/** A bit-reversal table for codes of the maximum length. */
const mirrored = new Uint16Array(1 << codeLengthMax);
for (let i = 1; i < mirrored.length; i++)
  mirrored[i] = (mirrored[i >>> 1]! >>> 1) | ((i & 1) << (codeLengthMax - 1));

function reversed(code: number, length: number): number {
  return mirrored[code]! >>> (codeLengthMax - length);
}

/**
 * Replaces at least two ascending weights by the depths of their leaves in a Huffman tree.
 *
 * @see Moffat and Katajainen, "In-place calculation of minimum-redundancy codes", 1995
 */
function depthsInPlace(weights: Float64Array, count: number): void {
  // First pass: each new node joins the two lightest leaves or nodes without a parent. Weights become parent indexes.
  let leaf = 0;
  let root = 0;
  for (let next = 0; next < count - 1; next++) {
    let sum = 0;
    for (let child = 0; child < 2; child++) {
      if (leaf >= count || (root < next && weights[root]! < weights[leaf]!)) {
        sum += weights[root]!;
        weights[root++] = next;
      } else sum += weights[leaf++]!;
    }
    weights[next] = sum;
  }
  // Second pass: parent indexes become the depths of the inner nodes.
  weights[count - 2] = 0;
  for (let next = count - 3; next >= 0; next--) weights[next] = weights[weights[next]!]! + 1;
  // Third pass: the depths of the inner nodes give the depths of the leaves.
  let available = 1;
  let depth = 0;
  let node = count - 2;
  let next = count - 1;
  while (available > 0) {
    let nodes = 0;
    while (node >= 0 && weights[node] === depth) {
      nodes++;
      node--;
    }
    for (; available > nodes; available--) weights[next--] = depth;
    available = 2 * nodes;
    depth++;
  }
}
