/**
 * Decodes whole columns for queries. Nearly all columns of monitoring data are constants or decimals without exceptions, and these are
 * decoded in place, without the scratch memory of the general reader.
 *
 * Each loop is a small function of its own, and its numbers come from a `Float64Array`. V8 then optimizes it once. In one large function
 * it would discard the optimized code whenever a query met another encoding, or a number above 31 bits.
 */
import { ByteReader, chunkInvalid } from "./byte-reader.ts";
import { decimalsHead, method } from "./column-format.ts";
import { powerOfTen } from "./decimals.ts";
import { unpackPrefixed } from "./prefix-coder.ts";
import { readValuesInto } from "./read-column.ts";

/** Memory that holds encoded columns. At least four bytes must follow each column, because residuals are read a word at a time. */
export interface ColumnMemory {
  readonly bytes: Uint8Array;
  /** A view of the same bytes. */
  readonly view: DataView;
}

/** A residual of up to this many bits lies within one 32-bit word, whichever bit it starts at. */
const narrowWidthMax = 25;
/** A residual of up to this many bits is an exact double. */
const wideWidthMax = 53;

/** The header of the column that is being decoded: its first number, its first difference, its step, its power of ten and the offset. */
const header = new Float64Array(5);

/**
 * Decodes a whole column into `target`, from index `at` on.
 *
 * @param offset - an integer that is added to each value, for a column of integers such as timestamps
 * @returns the flags of the samples, or undefined when the column has none
 * @throws {StoreError} STORE_CHUNK_INVALID
 */
export function decodeColumn(
  { bytes, view }: ColumnMemory,
  start: number,
  end: number,
  count: number,
  target: Float64Array,
  at: number,
  offset = 0,
): Uint32Array | undefined {
  const stop = at + count;
  if (start === end) {
    target.fill(offset, at, stop);
    return undefined;
  }
  header[4] = offset;
  const reader = new ByteReader(bytes, start + 1, end);
  if (decodeDecimals(bytes[start]!, reader, view, target, at, stop)) return undefined;
  const flags = readValuesInto(new ByteReader(bytes, start, end), count, 0, target.subarray(at, stop));
  if (offset !== 0) for (let i = at; i < stop; i++) target[i]! += offset;
  return flags;
}

/** @returns false when the column needs the general reader */
function decodeDecimals(
  encoding: number,
  reader: ByteReader,
  view: DataView,
  target: Float64Array,
  at: number,
  stop: number,
): boolean {
  if (
    encoding !== method.prefixed &&
    encoding !== method.packed &&
    encoding !== method.varints &&
    encoding !== method.constantDecimal
  )
    return false;
  const head = reader.byte();
  if (encoding === method.constantDecimal) {
    if (head > decimalsHead.exponentMask) return false;
    target.fill(reader.signed() / powerOfTen(head) + header[4]!, at, stop);
    return true;
  }
  const order = (head >>> decimalsHead.orderShift) & decimalsHead.orderMask;
  const from = at + order;
  if ((head & decimalsHead.hasExceptions) !== 0 || order === 3 || from > stop) return false;
  // A scaled offset could exceed 53 bits.
  if ((head & decimalsHead.exponentMask) !== 0 && header[4] !== 0) return false;
  if (encoding === method.prefixed && order === 0) return false;
  readHeader(reader, head, order);
  const signBits = order === 0 ? 0 : 1;
  if (encoding === method.varints) unpackVarints(reader, signBits, target, from, stop);
  else if (encoding === method.prefixed) unpackPrefixed(reader, view, target, from, stop);
  else {
    const width = reader.byte();
    if (width > wideWidthMax) return false;
    if (reader.remaining !== (width * (stop - from) + 7) >>> 3)
      throw chunkInvalid(`${stop - at} values of ${width} bits do not take ${reader.remaining} bytes`);
    if (width <= narrowWidthMax) {
      narrowDecoders[order]!(view, reader.position, width, target, at, stop);
      return true;
    }
    unpackWide(view, reader.position, width, signBits, target, from, stop);
  }
  if (order === 0) addOffsets(target, at, stop);
  else if (order === 1) sumOnce(target, at, stop);
  else sumTwice(target, at, stop);
  return true;
}

function readHeader(reader: ByteReader, head: number, order: number): void {
  header[2] = (head & decimalsHead.hasStep) === 0 ? 1 : reader.varint();
  header[3] = powerOfTen(head & decimalsHead.exponentMask);
  header[0] = reader.signed() + header[4]!;
  header[1] = order === 2 ? reader.signed() : 0;
}

type NarrowDecoder = (
  view: DataView,
  body: number,
  width: number,
  target: Float64Array,
  at: number,
  stop: number,
) => void;

/**
 * Each of these functions unpacks narrow residuals and turns them into values in one loop. The index is the order of the column's
 * differences. `| 0` spares V8 the checks for overflow, which take a third of the time.
 */
const narrowDecoders: readonly NarrowDecoder[] = [
  (view, body, width, target, at, stop) => {
    const first = header[0]!;
    const step = header[2]!;
    const power = header[3]!;
    for (let i = at | 0, end = stop | 0, bit = 0; i < end; i = (i + 1) | 0, bit = (bit + width) | 0)
      target[i] = (first + residualAt(view, body, bit, width) * step) / power;
  },
  (view, body, width, target, at, stop) => {
    const step = header[2]!;
    const power = header[3]!;
    let number = header[0]!;
    target[at] = number / power;
    for (let i = (at + 1) | 0, end = stop | 0, bit = 0; i < end; i = (i + 1) | 0, bit = (bit + width) | 0) {
      number += signedOf(residualAt(view, body, bit, width)) * step;
      target[i] = number / power;
    }
  },
  (view, body, width, target, at, stop) => {
    const step = header[2]!;
    const power = header[3]!;
    let difference = header[1]! * step;
    let number = header[0]! + difference;
    target[at] = header[0]! / power;
    target[at + 1] = number / power;
    for (let i = (at + 2) | 0, end = stop | 0, bit = 0; i < end; i = (i + 1) | 0, bit = (bit + width) | 0) {
      difference += signedOf(residualAt(view, body, bit, width)) * step;
      number += difference;
      target[i] = number / power;
    }
  },
];

function residualAt(view: DataView, body: number, bit: number, width: number): number {
  return (view.getInt32((body + (bit >>> 3)) | 0, true) >> (bit & 7)) & ~(-1 << width);
}

/** Undoes the zigzag encoding. */
function signedOf(residual: number): number {
  return (residual >> 1) ^ ((residual << 31) >> 31);
}

/** @param signBits - 1 when the lowest bit of a residual is its sign (zigzag), else 0 */
function unpackWide(
  view: DataView,
  body: number,
  width: number,
  signBits: number,
  target: Float64Array,
  from: number,
  stop: number,
): void {
  const highMask = (1 << (width - narrowWidthMax)) - 1;
  const highFactor = 1 << (narrowWidthMax - signBits);
  for (let i = from | 0, end = stop | 0, bit = 0; i < end; i = (i + 1) | 0, bit = (bit + width) | 0) {
    const low = residualAt(view, body, bit, narrowWidthMax);
    const highBit = (bit + narrowWidthMax) | 0;
    const highAt = (body + (highBit >>> 3)) | 0;
    // The high part has up to 28 bits, which may reach into a fifth byte.
    const high =
      ((view.getInt32(highAt, true) >>> (highBit & 7)) |
        ((view.getUint8(highAt + 4) << 24) << (8 - (highBit & 7)))) &
      highMask;
    const sign = ((low & signBits) << 31) >> 31;
    target[i] = (high ^ sign) * highFactor + (((low >> signBits) ^ sign) & (highFactor - 1));
  }
}

function unpackVarints(
  reader: ByteReader,
  signBits: number,
  target: Float64Array,
  from: number,
  stop: number,
): void {
  for (let i = from; i < stop; i++) target[i] = signBits === 0 ? reader.varint() : reader.signed();
  reader.assertEnd();
}

/** The three functions below replace residuals by values. */
function addOffsets(target: Float64Array, at: number, stop: number): void {
  const first = header[0]!;
  const step = header[2]!;
  const power = header[3]!;
  for (let i = at; i < stop; i++) target[i] = (first + target[i]! * step) / power;
}

function sumOnce(target: Float64Array, at: number, stop: number): void {
  const step = header[2]!;
  const power = header[3]!;
  let number = header[0]!;
  target[at] = number / power;
  for (let i = at + 1; i < stop; i++) {
    number += target[i]! * step;
    target[i] = number / power;
  }
}

function sumTwice(target: Float64Array, at: number, stop: number): void {
  const step = header[2]!;
  const power = header[3]!;
  let number = header[0]!;
  let difference = header[1]! * step;
  target[at] = number / power;
  target[at + 1] = 0;
  for (let i = at + 1; i < stop; i++) {
    difference += target[i]! * step;
    number += difference;
    target[i] = number / power;
  }
}
