/**
 * The summary of an extent has the aggregates of each period, which is the samples between two full hours of UTC. Pages start at an
 * offset for each host, but the windows of long queries mostly end at full hours. docs/formats/segments.md describes the layout.
 */
import type { Reduction } from "@mon/store/internal";
import {
  ByteReader,
  type ColumnMemory,
  decodeColumn,
  type Periods,
  type PeriodValues,
  powerOfTen,
} from "@mon/store/internal";
import { hourRadix } from "./format.ts";
import type { Encoded } from "./page.ts";

/** A summary has the header of a page of the hour 31. No window has that hour, so readers of samples skip it, in every release. */
export const summaryHeader: number = 2 * hourRadix - 1;
/** The 24 pages of a window touch this many periods. */
export const periodsMax = 25;
/** The columns of a summary, in the order in which they are stored. */
export const column = { trend: 0, first: 1, last: 2, min: 3, max: 4, sum: 5, rounding: 6 } as const;
/** A `monotonic` period never decreases. An `unknown` one has a value that is not reducible, and its other columns mean nothing. */
export const trend = { monotonic: 0, mixed: 1, unknown: 2 } as const;
/** The exponent of a summary whose values are not all decimals. */
export const notDecimal = 255;

/** Maps a column to the one that it equals if it is not stored. The others are then all zeros. */
export function defaultOf(index: number): number | undefined {
  if (index === column.max) return column.last;
  return index === column.last || index === column.min ? column.first : undefined;
}

/** The counts and timestamps of the periods of an extent. The series of one scrape share them. */
export class Timeline implements Periods {
  length = 0;
  readonly counts: Float64Array;
  readonly firstsMs: Float64Array;
  readonly lastsMs: Float64Array;
  /** Where the timeline was read. */
  #memory: ColumnMemory | undefined;
  #start = 0;

  constructor(allocate: (length: number) => Float64Array) {
    this.counts = allocate(periodsMax);
    this.firstsMs = allocate(periodsMax);
    this.lastsMs = allocate(periodsMax);
  }

  /** Decodes the timeline at `start`, unless it is the current one. @param windowMs - the start of the segment's window */
  read({ memory, end }: Encoded, start: number, windowMs: number): void {
    if (memory === this.#memory && start === this.#start) return;
    const reader = new ByteReader(memory.bytes, start, end);
    const { counts, firstsMs, lastsMs } = this;
    let lastMs = windowMs - 1;
    let length = 0;
    for (let repeats = reader.byte(); repeats > 0; repeats = reader.byte()) {
      const count = reader.varint();
      const gapMs = reader.varint();
      const spanMs = reader.varint();
      if (length + repeats > periodsMax || count < 1 || gapMs < 1 || count > spanMs + 1)
        throw new RangeError("a summary has an invalid timeline");
      for (; repeats > 0; repeats--, length++) {
        counts[length] = count;
        firstsMs[length] = lastMs + gapMs;
        lastMs += gapMs + spanMs;
        lastsMs[length] = lastMs;
      }
    }
    if (length === 0) throw new RangeError("a summary has an empty timeline");
    this.length = length;
    this.#memory = memory;
    this.#start = start;
  }
}

export function hasSummary({ memory, start }: Encoded): boolean {
  return memory.bytes[start] === summaryHeader;
}

/**
 * Reads the timeline of an extent that has a summary.
 *
 * @param hostTimes - the time sets of the extent's host, which end with its shared timelines
 * @returns a reader of the rest of the summary, for {@link SummaryValues.read}
 */
export function openSummary(
  extent: Encoded,
  hostTimes: Encoded,
  windowMs: number,
  timeline: Timeline,
): ByteReader {
  const page = new ByteReader(extent.memory.bytes, extent.start + 1, extent.end);
  const reader = new ByteReader(page.bytes, page.skip(page.varint()), page.position);
  const distance = reader.varint();
  if (distance > hostTimes.end - hostTimes.start)
    throw new RangeError("a summary refers to an unknown timeline");
  if (distance > 0) timeline.read(hostTimes, hostTimes.end - distance, windowMs);
  else timeline.read(extent, reader.skip(reader.varint()), windowMs);
  return reader;
}

/** Decodes the columns that one kind of reduction needs, for one summary at a time. */
export class SummaryValues implements PeriodValues {
  readonly trends: Float64Array = new Float64Array(periodsMax);
  readonly firsts: Float64Array = new Float64Array(periodsMax);
  readonly lasts: Float64Array;
  readonly #keep: Reduction["keep"];
  /** The start and the end of each column. */
  readonly #bounds = new Int32Array(2 * (column.rounding + 1));

  constructor(keep: Reduction["keep"]) {
    this.#keep = keep;
    this.lasts = keep === "min" || keep === "max" ? this.firsts : new Float64Array(periodsMax);
  }

  read(reader: ByteReader, memory: ColumnMemory, { length, counts }: Timeline): void {
    const { firsts, lasts } = this;
    const keep = this.#keep;
    const exponent = reader.byte();
    this.#findColumns(reader);
    this.#decode(memory, column.trend, length, this.trends);
    if (keep === "min" || keep === "max") {
      this.#decode(memory, column[keep], length, firsts);
      return;
    }
    const isSum = keep === "sum";
    this.#decode(memory, isSum && exponent === notDecimal ? column.rounding : column.first, length, firsts);
    this.#decode(memory, isSum ? column.sum : column.last, length, lasts);
    if (!isSum || exponent === notDecimal) return;
    const power = powerOfTen(exponent);
    for (let i = 0; i < length; i++) {
      lasts[i] = (Math.round(firsts[i]! * power) * counts[i]! + lasts[i]!) / power;
      firsts[i] = 0;
    }
  }

  #findColumns(reader: ByteReader): void {
    const bounds = this.#bounds;
    const stored = reader.byte();
    for (let index = 0; index <= column.rounding; index++) {
      if ((stored >>> index) & 1) {
        bounds[2 * index] = reader.skip(reader.varint());
        bounds[2 * index + 1] = reader.position;
        continue;
      }
      const other = defaultOf(index);
      bounds[2 * index] = other === undefined ? 0 : bounds[2 * other]!;
      bounds[2 * index + 1] = other === undefined ? 0 : bounds[2 * other + 1]!;
    }
  }

  #decode(memory: ColumnMemory, index: number, length: number, target: Float64Array): void {
    const start = this.#bounds[2 * index]!;
    const end = this.#bounds[2 * index + 1]!;
    // Most columns are empty, and for so few values a loop is faster than the `fill` of `decodeColumn`.
    if (start === end) for (let i = 0; i < length; i++) target[i] = 0;
    else decodeColumn(memory, start, end, length, target, 0);
  }
}
