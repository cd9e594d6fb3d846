import { Decimals } from "./decimals.ts";
import { Residuals } from "./residuals.ts";

/** Scratch memory for up to this many samples is reused. Longer columns allocate their own. */
const keptSamplesMax = 65_536;

/** The current column, both as numbers and as bits, because JavaScript does not preserve a NaN's payload in a number. */
class ColumnScratch {
  values: Float64Array = new Float64Array(64);
  /** A view of `values` with two words for each value, the low one first. */
  words: Uint32Array = new Uint32Array(this.values.buffer);
  /** A view of `values` as bytes. */
  bytes: Uint8Array = new Uint8Array(this.values.buffer);
  decimals: Decimals = new Decimals();
  residuals: Residuals = new Residuals();

  /** Makes room for `length` samples, and releases an oversized buffer from an earlier column. */
  hold(length: number): void {
    const capacity = this.values.length;
    if (length <= capacity && capacity <= keptSamplesMax) return;
    this.values = new Float64Array(Math.max(64, 2 ** Math.ceil(Math.log2(length))));
    this.words = new Uint32Array(this.values.buffer);
    this.bytes = new Uint8Array(this.values.buffer);
    this.decimals = new Decimals();
    this.residuals = new Residuals();
  }
}

/** The shared instance. Sharing is safe because a column is written or read synchronously. */
export const scratch: ColumnScratch = new ColumnScratch();
