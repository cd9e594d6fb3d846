/** Transposes values-only fragments into columns, without rebuilding their canonical bytes. */
import { Slabs } from "@mon/store/internal";

/** The values of one fragment: a bit for each series of its list, then the values whose bits are set. */
export interface ValueRow {
  readonly timestampMs: number;
  readonly bytes: Uint8Array;
}

/** Columns with the same timestamps. */
export interface ValueColumns {
  readonly timestampsMs: Float64Array;
  /** One column for each requested series. */
  readonly columns: readonly Float64Array[];
}

/** The population count of each byte value. */
const ones = new Uint8Array(256);
for (let byte = 1; byte < 256; byte++) ones[byte] = ones[byte >>> 1]! + (byte & 1);

/** Whether a row has as many values as it has bits set. @param length - the number of series in its list */
export function isIntactRow(bytes: Uint8Array, length: number): boolean {
  const bitBytes = (length + 7) >>> 3;
  if (bytes.length < bitBytes) return false;
  let values = 0;
  for (let i = 0; i < length >>> 3; i++) values += ones[bytes[i]!]!;
  if (length & 7) values += ones[bytes[bitBytes - 1]! >>> (8 - (length & 7))]!;
  return bytes.length === bitBytes + 8 * values;
}

/**
 * Returns the columns of some series. Rows with the same timestamp go into different results, which the caller folds.
 *
 * @param rows - intact, of one series list, and sorted by timestamp
 * @param length - the number of series in the list
 * @param places - the indexes of the wanted series in the list, ascending
 */
export function columnsOfRows(
  rows: readonly ValueRow[],
  length: number,
  places: readonly number[],
  slabs: Slabs = new Slabs(),
): ValueColumns[] {
  if (rows.length > 0 && rows.every((row, i) => i === 0 || rows[i - 1]!.timestampMs < row.timestampMs))
    return [transpose(rows, length, places, slabs)];
  const layers: ValueRow[][] = [];
  let depth = 0;
  for (const [i, row] of rows.entries()) {
    depth = i > 0 && rows[i - 1]!.timestampMs === row.timestampMs ? depth + 1 : 0;
    if (depth === layers.length) layers.push([]);
    layers[depth]!.push(row);
  }
  return layers.map((layer) => transpose(layer, length, places, slabs));
}

function transpose(
  rows: readonly ValueRow[],
  length: number,
  places: readonly number[],
  slabs: Slabs,
): ValueColumns {
  const count = rows.length;
  const memory = slabs.allocate((places.length + 1) * count);
  const { buffer, byteOffset } = memory;
  const columnAt = (i: number): Float64Array => new Float64Array(buffer, byteOffset + 8 * i * count, count);
  // Values are copied as words, because a number may lose the payload of a NaN.
  const words = new Int32Array(buffer, byteOffset, 2 * memory.length);
  const timestampsMs = columnAt(places.length);
  for (let index = 0; index < count; index++) {
    const { timestampMs, bytes } = rows[index]!;
    timestampsMs[index] = timestampMs;
    copyRow(bytes, (length + 7) >>> 3, places, words, index, count);
  }
  return { timestampsMs, columns: places.map((_, i) => columnAt(i)) };
}

function copyRow(
  bytes: Uint8Array,
  valuesStart: number,
  places: readonly number[],
  words: Int32Array,
  row: number,
  rows: number,
): void {
  let valuesBefore = 0;
  let byte = 0;
  for (let i = 0; i < places.length; i++) {
    const place = places[i]!;
    while (byte < place >>> 3) valuesBefore += ones[bytes[byte++]!]!;
    const bits = bytes[byte]! >>> (7 - (place & 7));
    if ((bits & 1) === 0) continue;
    const from = valuesStart + 8 * (valuesBefore + ones[bits >>> 1]!);
    const to = 2 * (i * rows + row);
    words[to] = littleEndianAt(bytes, from);
    words[to + 1] = littleEndianAt(bytes, from + 4);
  }
}

/** A query reads only a few values of a row, for which creating a `DataView` would cost more. */
function littleEndianAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
