import { copyBytes, Memory } from "@mon/base";
import { buffers } from "../buffers.ts";
import { type WritePart, writeReportHead } from "../host-reports.ts";

/** Reports that are submitted together. */
export interface ImportPart extends WritePart {
  /** The timestamp of each report. */
  readonly timestampsMs: readonly number[];
  /** The indexes of the samples that repeat the series and timestamp of another sample, by the index of their report. */
  readonly duplicates: ReadonlyMap<number, readonly number[]>;
}

/** Where a series is in the memory of a `SeriesBuffer`. */
export interface BufferedSeries {
  /** The series is encoded twice as a stored sample (R2): without a value from `start`, and with one from `withValueStart`. */
  readonly start: number;
  readonly withValueStart: number;
  readonly end: number;
  /** The offset of the value from `withValueStart`. */
  readonly valueOffset: number;
  readonly valuesStart: number;
  /** The distance between its values: 8 bytes, or 0 if it has one value for all timestamps. */
  readonly stride: number;
}

/** A part is a few milliseconds of work, so that live reports never wait long behind one. */
export const partBytesMax = 1_048_576;
const partReportsMax = 2_000;

/** The samples of the report that was written last. */
interface LastReport {
  readonly list: readonly BufferedSeries[];
  readonly start: number;
  readonly end: number;
  /**
   * Two numbers for each series that is not constant: the offset of its values in the source, and the offset of its value in
   * this report, or −1 if the value was +0.
   */
  readonly varying: readonly number[];
}

/** Writes reports into a pooled buffer. Most reports are a copy of the previous one with the values replaced. */
export class PartWriter implements ImportPart {
  readonly reports: Uint8Array[] = [];
  readonly sampleCounts: number[] = [];
  readonly timestampsMs: number[] = [];
  readonly duplicates: Map<number, readonly number[]> = new Map();
  samples = 0;
  readonly #target: Memory;
  #written = 0;
  #last: LastReport | undefined;

  /** @param reportBytes - an upper bound on the size of the first report */
  constructor(reportBytes: number) {
    this.#target = new Memory(buffers.take(Math.max(partBytesMax, reportBytes)));
  }

  hasRoomFor(reportBytes: number): boolean {
    return this.reports.length < partReportsMax && this.#written + reportBytes <= this.#target.bytes.length;
  }

  /** Adds a report with the sample at `index` of each series. */
  addReport(
    hostId: string,
    timestampMs: number,
    source: Memory,
    list: readonly BufferedSeries[],
    index: number,
  ): void {
    const start = writeReportHead(this.#target, this.#written, hostId, timestampMs);
    // Unlike live reports, history has signed timestamps, so that a rejection names the time that was read.
    if (timestampMs < 0) this.#target.view.setBigInt64(start - 8, BigInt(timestampMs), true);
    const last = this.#last;
    const end =
      last?.list === list && this.#repeat(last, start, source.view, index)
        ? start + last.end - last.start
        : this.#writeSamples(list, start, source, index);
    this.reports.push(this.#target.bytes.subarray(this.#written, end));
    this.sampleCounts.push(list.length);
    this.timestampsMs.push(timestampMs);
    this.samples += list.length;
    this.#written = end;
  }

  /** Records which samples of the last report are duplicates. */
  markDuplicates(sampleIndexes: readonly number[]): void {
    if (sampleIndexes.length > 0) this.duplicates.set(this.reports.length - 1, sampleIndexes);
  }

  /**
   * Copies the samples of the last report and replaces the values.
   *
   * @returns false if a value has changed to or from +0, which is encoded without a field
   */
  #repeat(
    { start: from, end, varying }: LastReport,
    start: number,
    source: DataView,
    index: number,
  ): boolean {
    const { bytes, view } = this.#target;
    bytes.copyWithin(start, from, end);
    for (let i = 0; i < varying.length; i += 2) {
      const valueAt = varying[i]! + 8 * index;
      const offset = varying[i + 1]!;
      const low = source.getInt32(valueAt, true);
      const high = source.getInt32(valueAt + 4, true);
      if (((low | high) === 0) !== offset < 0) return false;
      if (offset < 0) continue;
      view.setInt32(start + offset, low, true);
      view.setInt32(start + offset + 4, high, true);
    }
    return true;
  }

  /** @returns where the samples end */
  #writeSamples(list: readonly BufferedSeries[], first: number, source: Memory, index: number): number {
    const target = this.#target;
    const varying: number[] = [];
    let at = first;
    for (const { start, withValueStart, end, valueOffset, valuesStart, stride } of list) {
      const low = source.view.getInt32(valuesStart + stride * index, true);
      const high = source.view.getInt32(valuesStart + stride * index + 4, true);
      const isZero = (low | high) === 0;
      if (stride > 0) varying.push(valuesStart, isZero ? -1 : at + valueOffset - first);
      if (isZero) {
        copyBytes(source, start, target, at, withValueStart - start);
        at += withValueStart - start;
        continue;
      }
      copyBytes(source, withValueStart, target, at, end - withValueStart);
      target.view.setInt32(at + valueOffset, low, true);
      target.view.setInt32(at + valueOffset + 4, high, true);
      at += end - withValueStart;
    }
    this.#last = { list, start: first, end: at, varying };
    return at;
  }
}
