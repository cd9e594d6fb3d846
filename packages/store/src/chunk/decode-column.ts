import { ByteReader, chunkInvalid } from "./byte-reader.ts";
import { decimalsHead, method } from "./column-format.ts";
import { powerOfTen } from "./decimals.ts";
import { readValuesInto } from "./read-column.ts";

/** Memory that holds encoded columns. At least four bytes must follow each column, because residuals are read a word at a time. */
export interface ColumnMemory {
  readonly bytes: Uint8Array;
  /** A view of the same bytes. */
  readonly view: DataView;
}

/** A residual of up to this many bits lies within one 32-bit word, whichever bit it starts at. */
const wordWidthMax = 25;

/**
 * Decodes a whole column into `target`, from index `at` on. Constants and bit-packed decimals, which most columns of monitoring data
 * are, take a single pass.
 *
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
): Uint32Array | undefined {
  if (start === end) {
    target.fill(0, at, at + count);
    return undefined;
  }
  const reader = new ByteReader(bytes, start + 1, end);
  const head = bytes[start + 1]!;
  if (bytes[start] === method.constantDecimal && head <= decimalsHead.exponentMask) {
    reader.skip(1);
    target.fill(reader.signed() / powerOfTen(head), at, at + count);
    return undefined;
  }
  if (bytes[start] === method.packed && decodePacked(reader, view, count, target, at)) return undefined;
  return readValuesInto(new ByteReader(bytes, start, end), count, 0, target.subarray(at, at + count));
}

/** @returns false when the column has exceptions or wide residuals, which need the general decoder */
function decodePacked(
  reader: ByteReader,
  view: DataView,
  count: number,
  target: Float64Array,
  at: number,
): boolean {
  const head = reader.byte();
  const order = (head >>> decimalsHead.orderShift) & decimalsHead.orderMask;
  if ((head & decimalsHead.hasExceptions) !== 0 || order === 3 || count < order) return false;
  const step = (head & decimalsHead.hasStep) === 0 ? 1 : reader.varint();
  let number = reader.signed();
  let difference = order === 2 ? reader.signed() * step : 0;
  const width = reader.byte();
  if (width > wordWidthMax) return false;
  if (reader.remaining !== Math.ceil((width * (count - order)) / 8))
    throw chunkInvalid(`${count} values of ${width} bits do not take ${reader.remaining} bytes`);

  const power = powerOfTen(head & decimalsHead.exponentMask);
  const mask = (1 << width) - 1;
  const body = reader.position;
  const stop = at + count;
  if (order === 0) {
    for (let i = at, bit = 0; i < stop; i++, bit += width)
      target[i] = (number + ((view.getInt32(body + (bit >>> 3), true) >>> (bit & 7)) & mask) * step) / power;
    return true;
  }
  target[at] = number / power;
  if (order === 1) {
    for (let i = at + 1, bit = 0; i < stop; i++, bit += width) {
      const residual = (view.getInt32(body + (bit >>> 3), true) >>> (bit & 7)) & mask;
      number += ((residual >>> 1) ^ -(residual & 1)) * step;
      target[i] = number / power;
    }
    return true;
  }
  number += difference;
  target[at + 1] = number / power;
  for (let i = at + 2, bit = 0; i < stop; i++, bit += width) {
    const residual = (view.getInt32(body + (bit >>> 3), true) >>> (bit & 7)) & mask;
    difference += ((residual >>> 1) ^ -(residual & 1)) * step;
    number += difference;
    target[i] = number / power;
  }
  return true;
}
