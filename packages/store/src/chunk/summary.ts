import type { ByteWriter } from "../bytes/byte-writer.ts";
import { writeColumn } from "./write-column.ts";

/** The aggregates of finite values that window functions need. */
export interface Summary {
  readonly first: number;
  readonly last: number;
  readonly min: number;
  readonly max: number;
  readonly sum: number;
  /** The rounding error of the sum, to be added to it. */
  readonly rounding: number;
}

/** Summarizes the values in [`start`, `end`). Returns undefined if one of them, or their sum, is not finite. */
export function summarize(values: Float64Array, start: number, end: number): Summary | undefined {
  const first = values[start]!;
  let min = first;
  let max = first;
  let sum = first;
  let rounding = 0;
  for (let i = start + 1; i < end; i++) {
    const value = values[i]!;
    if (value < min) min = value;
    if (value > max) max = value;
    // Neumaier's summation.
    const total = sum + value;
    rounding += Math.abs(sum) >= Math.abs(value) ? sum - total + value : value - total + sum;
    sum = total;
  }
  return Number.isFinite(sum) ? { first, last: values[end - 1]!, min, max, sum, rounding } : undefined;
}

const ends = new Float64Array(4);
const sumBytes = 12;
const sums = new DataView(new ArrayBuffer(sumBytes));

/** Writes the summary of a column's values after a size byte, which is 0 if they have no summary. */
export function writeSummary(out: ByteWriter, values: Float64Array): void {
  const start = out.length;
  out.byte(0);
  const summary = values.length > 2 ? summarize(values, 0, values.length) : undefined;
  if (summary === undefined || !Number.isFinite(Math.fround(summary.rounding))) return;
  sums.setFloat64(0, summary.sum, true);
  sums.setFloat32(8, summary.rounding, true);
  out.put(new Uint8Array(sums.buffer));
  ends.set([summary.min, summary.first, summary.last, summary.max]);
  writeColumn(out, ends, undefined, "fast");
  out.bytes[start] = out.length - start - 1;
}
