/**
 * The journal form of a fragment's columns. They follow its first row, which is written as references. A u32 gives the number of rows.
 * From the next multiple of 8 on come the timestamps and then the values, column by column, as f64.
 */
import type { FragmentColumns } from "@mon/store/internal";
import type { RecordBuffer } from "./buffer-pool.ts";
import { referencesEnd } from "./referenced-samples.ts";

const headBytesMax = 4 + 7;

export function columnsSizeMax({ timestampsMs, values }: FragmentColumns): number {
  return headBytesMax + timestampsMs.byteLength + values.byteLength;
}

/** Writes columns at the end of their first row. @returns where they end */
export function putColumns(
  { bytes, view }: RecordBuffer,
  start: number,
  { timestampsMs, values }: FragmentColumns,
): number {
  const at = numbersStart(start);
  bytes.fill(0, start, at);
  view.setUint32(start, timestampsMs.length, true);
  const numbers = new Float64Array(bytes.buffer, at, timestampsMs.length + values.length);
  numbers.set(timestampsMs);
  numbers.set(values, timestampsMs.length);
  return at + numbers.byteLength;
}

/** Returns views of the columns of the fragment that begins at `start` in a record buffer. */
export function columnsAt(view: DataView, start: number): FragmentColumns {
  const { at, rows, series } = placeOf(view, start);
  return {
    timestampsMs: new Float64Array(view.buffer, at, rows),
    values: new Float64Array(view.buffer, at + 8 * rows, rows * series),
  };
}

/** Returns the end of the columns of the fragment that begins at `start`. */
export function columnsEnd(view: DataView, start: number): number {
  const { at, rows, series } = placeOf(view, start);
  return at + 8 * rows * (1 + series);
}

function placeOf(view: DataView, start: number): { at: number; rows: number; series: number } {
  const head = referencesEnd(view, start);
  return { at: numbersStart(head), rows: view.getUint32(head, true), series: view.getUint32(start, true) };
}

function numbersStart(head: number): number {
  return (head + headBytesMax) & -8;
}
