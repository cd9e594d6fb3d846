/**
 * Encodes residuals with a Huffman code over classes of numbers, as DEFLATE does for lengths, so that common values take few
 * bits. Each small number is its own class. Larger numbers are classed by their bit length and their second-highest bit, and
 * their other bits follow the code. Runs of zeros have classes too, so a series that rarely changes takes almost no space.
 */

import type { ByteWriter } from "../bytes/byte-writer.ts";
import { BitReader, BitWriter, bitLength, pastEnd } from "./bits.ts";
import { type ByteReader, chunkInvalid, unzigzag } from "./byte-reader.ts";
import { codeLengthMax, PrefixCode } from "./prefix-code.ts";

/** Each number below this one is its own class. */
const literals = 32;
const literalBits = 5;
/** Classes of larger numbers: two for each length from 6 to 54 bits. */
const rangeClasses = 2 * 49;
const runs = literals + rangeClasses;
/** Runs of 2 to 2^23 - 1 zeros: a class for each power of two. */
const runClasses = 22;

const code = new PrefixCode(runs + runClasses);
const bitWriter = new BitWriter();

/** 2^0 to 2^53. */
const powersOfTwo = new Float64Array(54).fill(1);
for (let i = 1; i < powersOfTwo.length; i++) powersOfTwo[i] = 2 * powersOfTwo[i - 1]!;

/** The token buffers are reused up to this capacity. */
const keptTokensMax = 65_536;

/** The number of tokens in the current column. A token is a residual or a run of zeros, and gets one code. */
let tokenCount = 0;
/** The class of each token. */
let classes = new Uint8Array(256);
/** The value of each token: the residual, or the length of the run of zeros. */
let amounts = new Float64Array(256);

/** How many bits follow the code of a number of a class. */
function extraBitsOf(rangeClass: number): number {
  return ((rangeClass - literals) >>> 1) + literalBits - 1;
}

/** The decoder reads a window of 25 bits, of which a code takes at most 11. */
const windowExtraBitsMax = 14;
/** The classes whose extra bits fit in the window. One branch decodes them all, since the next class is unpredictable. */
const shortClasses = literals + 2 * (windowExtraBitsMax - literalBits + 2);
/** For each of these classes: its smallest number × 16 + the number of extra bits. */
const shortNumbers = Int32Array.from({ length: shortClasses }, (_, found) =>
  found < literals ? found << 4 : ((2 + (found & 1)) << (extraBitsOf(found) + 4)) | extraBitsOf(found),
);

/**
 * Makes the code for residuals; {@link writePrefixed} then writes them in it. O(residuals).
 *
 * @returns how many bytes they take
 */
export function preparePrefixed(values: Float64Array, length: number): number {
  return Math.ceil((tokenize(values, length) + code.make()) / 8);
}

/** Splits residuals into tokens and counts their classes. @returns the total number of extra bits */
function tokenize(values: Float64Array, length: number): number {
  if (length > classes.length || classes.length > keptTokensMax) {
    classes = new Uint8Array(Math.max(256, 2 ** Math.ceil(Math.log2(length))));
    amounts = new Float64Array(classes.length);
  }
  const { counts } = code;
  counts.fill(0);
  let extraBits = 0;
  let token = 0;
  for (let i = 0; i < length; ) {
    let amount = values[i++]!;
    let found: number;
    if (amount === 0) {
      const start = i - 1;
      while (i < length && values[i] === 0) i++;
      amount = i - start;
      if (amount === 1) found = 0;
      else {
        const log = 31 - Math.clz32(amount);
        found = runs + log - 1;
        extraBits += log;
      }
    } else if (amount < literals) found = amount;
    else {
      const bits = bitLength(amount);
      // The second-highest bit selects one of the two classes for this bit length.
      const half = bits < 32 ? (amount >>> (bits - 2)) & 1 : amount >= 1.5 * powersOfTwo[bits - 1]! ? 1 : 0;
      found = literals + 2 * (bits - literalBits - 1) + half;
      extraBits += bits - 2;
    }
    classes[token] = found;
    amounts[token] = amount;
    token++;
    counts[found]!++;
  }
  tokenCount = token;
  return extraBits;
}

/** Writes the code table and the residuals of the last call of {@link preparePrefixed}. */
export function writePrefixed(out: ByteWriter): void {
  code.write(out);
  const { codes } = code;
  out.reserve(8 * tokenCount + 8);
  bitWriter.begin(out);
  for (let i = 0; i < tokenCount; i++) {
    const found = classes[i]!;
    const entry = codes[found]!;
    const codeLength = entry & 15;
    if (found < literals) {
      bitWriter.put(entry >>> 4, codeLength);
      continue;
    }
    const amount = amounts[i]!;
    const isRun = found >= runs;
    const extra = isRun ? found - runs + 1 : extraBitsOf(found);
    if (extra <= 24 - codeLengthMax) {
      // The code and the extra bits fit in one write. The mask drops the top bits, which the class implies.
      bitWriter.put((entry >>> 4) | ((amount & ((1 << extra) - 1)) << codeLength), codeLength + extra);
      continue;
    }
    bitWriter.put(entry >>> 4, codeLength);
    bitWriter.putLong(amount % powersOfTwo[extra]!, extra);
  }
  bitWriter.end(out);
}

/**
 * Reads residuals.
 *
 * @param length - how many there are
 * @param count - how many are wanted; the rest is not looked at
 * @throws {StoreError} STORE_CHUNK_INVALID
 */
export function readPrefixed(reader: ByteReader, values: Float64Array, length: number, count: number): void {
  readCoded(reader, code.read(reader), values, length, count);
}

/**
 * Decodes all zigzag residuals of a column into `target`, at [`from`, `stop`).
 *
 * @param view - of the reader's bytes, of which at least four follow the column
 * @throws {StoreError} STORE_CHUNK_INVALID
 */
export function unpackPrefixed(
  reader: ByteReader,
  view: DataView,
  target: Float64Array,
  from: number,
  stop: number,
): void {
  const tableMask = code.read(reader);
  if (!code.usesAnyOf(shortClasses, runs) && stop - from < 2 << windowExtraBitsMax) {
    unpackShort(reader, view, tableMask, target, from, stop);
    return;
  }
  readCoded(reader, tableMask, target.subarray(from, stop), stop - from, stop - from);
  for (let i = from; i < stop; i++) {
    const value = target[i]!;
    target[i] = value < 0x8000_0000 ? (value >>> 1) ^ -(value & 1) : unzigzag(value);
  }
}

/** The case in which each token fits in one window, as in slow counters. It reads the column in place. */
function unpackShort(
  { position: body, remaining }: ByteReader,
  view: DataView,
  tableMask: number,
  target: Float64Array,
  from: number,
  stop: number,
): void {
  const { table } = code;
  const end = 8 * remaining;
  let bit = 0;
  for (let i = from | 0; i < stop; ) {
    const window = view.getInt32((body + (bit >>> 3)) | 0, true) >> (bit & 7);
    const entry = table[window & tableMask]!;
    const codeLength = entry & 15;
    const found = entry >>> 4;
    if (codeLength === 0) throw chunkInvalid("the bits are not a code");
    bit = (bit + codeLength) | 0;
    if (found < runs) {
      const short = shortNumbers[found]!;
      const residual = (short >> 4) | ((window >> codeLength) & ~(-1 << (short & 15)));
      target[i] = (residual >> 1) ^ ((residual << 31) >> 31);
      i = (i + 1) | 0;
      bit = (bit + (short & 15)) | 0;
    } else {
      const log = found - runs + 1;
      const run = (1 << log) | ((window >> codeLength) & ~(-1 << log));
      if (run > stop - i) throw chunkInvalid(`expected a run of at most ${stop - i} zeros, got ${run}`);
      for (const runEnd = (i + run) | 0; i < runEnd; i = (i + 1) | 0) target[i] = 0;
      bit = (bit + log) | 0;
    }
    if (bit > end) throw pastEnd();
  }
  if (end - bit >= 8 || (bit < end && view.getUint8(body + (bit >>> 3)) >>> (bit & 7) !== 0))
    throw chunkInvalid("bits follow the end");
}

function readCoded(
  reader: ByteReader,
  tableMask: number,
  values: Float64Array,
  length: number,
  count: number,
): void {
  const { table } = code;
  const bits = new BitReader(reader.take(reader.remaining));
  const { view, length: end } = bits;
  let position = 0;
  for (let i = 0; i < count; ) {
    const window = view.getUint32(position >>> 3, true) >>> (position & 7);
    const entry = table[window & tableMask]!;
    const codeLength = entry & 15;
    const found = entry >>> 4;
    if (codeLength === 0) throw chunkInvalid("the bits are not a code");
    position += codeLength;
    if (found < shortClasses) {
      const short = shortNumbers[found]!;
      const extra = short & 15;
      values[i++] = (short >> 4) + ((window >>> codeLength) & ((1 << extra) - 1));
      position += extra;
    } else if (found < runs) {
      const extra = extraBitsOf(found);
      bits.position = position;
      values[i++] = (2 + (found & 1)) * powersOfTwo[extra]! + bits.takeLong(extra);
      position += extra;
    } else {
      const log = found - runs + 1;
      bits.position = position;
      const run = (1 << log) + bits.take(log);
      position += log;
      if (run > length - i) throw chunkInvalid(`expected a run of at most ${length - i} zeros, got ${run}`);
      const runEnd = Math.min(i + run, count);
      while (i < runEnd) values[i++] = 0;
    }
    if (position > end) throw pastEnd();
  }
  if (count < length) return;
  bits.position = position;
  bits.assertEnd();
}
