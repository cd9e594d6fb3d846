import { compareBits } from "../sample/fold.ts";
import type { Series } from "../sample/sample.ts";
import { SampleReader } from "../sample/sample-reader.ts";

/**
 * The samples of one series, as arrays of equal length. The reader owns them, and may transfer or free their buffers. The
 * columns of one slice may share a buffer, so doing that affects all of them.
 */
export interface SeriesColumn {
  readonly series: Series;
  /** Strictly increasing whole milliseconds since the Unix epoch. */
  readonly timestampsMs: Float64Array;
  /** Bit for bit as written; read NaNs through a view of the buffer, not as numbers, when their payload matters. */
  readonly values: Float64Array;
  /** See `SampleFlag`. */
  readonly flags: Uint32Array;
}

/** A growable column. Values are stored as bits, the low half first, since Node runs on little-endian machines. */
class Column {
  length = 0;
  #capacity = 16;
  #timestampsMs = new Float64Array(16);
  #values = new Uint32Array(32);
  #flags = new Uint32Array(16);
  /** Where the last conflict is, so that a timestamp counts once however many fragments disagree. */
  #conflictIndex = -1;

  push(timestampMs: number, high: number, low: number, flags: number): void {
    if (this.length === this.#capacity) this.#grow();
    const index = this.length++;
    this.#timestampsMs[index] = timestampMs;
    this.#set(index, high, low, flags);
  }

  get lastTimestampMs(): number {
    return this.length === 0 ? Number.NaN : this.#timestampsMs[this.length - 1]!;
  }

  /** Folds a value into the last sample (R4). @returns whether this is the first conflict at that timestamp */
  foldLast(high: number, low: number, flags: number): boolean {
    const index = this.length - 1;
    const values = this.#values;
    const order = compareBits(
      high,
      low,
      flags,
      values[2 * index + 1]!,
      values[2 * index]!,
      this.#flags[index]!,
    );
    if (order > 0) this.#set(index, high, low, flags);
    if (order === 0 || index === this.#conflictIndex) return false;
    this.#conflictIndex = index;
    return true;
  }

  take(series: Series): SeriesColumn {
    const length = this.length;
    this.length = 0;
    this.#conflictIndex = -1;
    return {
      series,
      timestampsMs: this.#timestampsMs.slice(0, length),
      values: new Float64Array(this.#values.slice(0, 2 * length).buffer),
      flags: this.#flags.slice(0, length),
    };
  }

  #set(index: number, high: number, low: number, flags: number): void {
    this.#values[2 * index] = low;
    this.#values[2 * index + 1] = high;
    this.#flags[index] = flags;
  }

  #grow(): void {
    this.#capacity *= 2;
    this.#timestampsMs = grown(this.#timestampsMs, new Float64Array(this.#capacity));
    this.#values = grown(this.#values, new Uint32Array(2 * this.#capacity));
    this.#flags = grown(this.#flags, new Uint32Array(this.#capacity));
  }
}

function grown<T extends Float64Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}

/** Turns fragments of one host, added in order of time, into folded columns (R4). */
export class ColumnBuilder {
  /** Timestamps at which fragments disagreed on a series, counted for each series. */
  conflicts = 0;
  /** Samples taken in, before folding. */
  samples = 0;
  readonly #reader = new SampleReader();
  readonly #columns: (Column | undefined)[] = [];
  readonly #wants: (series: Series) => boolean;

  /** @param wants - which series get a column; asked once for each */
  constructor(wants: (series: Series) => boolean) {
    this.#wants = wants;
  }

  /**
   * Adds a fragment whose timestamp is not before that of the fragment before.
   *
   * @throws {StoreError} STORE_FRAGMENT_INVALID
   */
  add(timestampMs: number, bytes: Uint8Array): void {
    this.#reader.read(bytes, (slot, high, low, flags) => {
      if (slot === this.#columns.length) {
        this.#columns.push(this.#wants(this.#reader.series[slot]!) ? new Column() : undefined);
      }
      const column = this.#columns[slot];
      if (column === undefined) return;
      this.samples++;
      if (column.lastTimestampMs !== timestampMs) column.push(timestampMs, high, low, flags);
      else if (column.foldLast(high, low, flags)) this.conflicts++;
    });
  }

  /** Returns the columns that have samples, and empties the builder. It keeps the series, which the next slice reuses. */
  take(): SeriesColumn[] {
    const taken: SeriesColumn[] = [];
    for (const [slot, column] of this.#columns.entries()) {
      if (column !== undefined && column.length > 0) taken.push(column.take(this.#reader.series[slot]!));
    }
    return taken;
  }
}

/** The samples of one series in a range. Nothing in it is to be changed: series may share their timestamps. */
export type SeriesRun = Pick<SeriesColumn, "series" | "timestampsMs" | "values"> & {
  /** After a `Reduction`: by entry, how many samples were left out before it. */
  readonly skipped?: Float64Array | undefined;
  /** The flags of the samples, if the selector has `withFlags`. They may be absent if all are 0. */
  readonly flags?: Uint32Array | undefined;
};
