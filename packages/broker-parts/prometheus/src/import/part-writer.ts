import { copyBytes, Memory } from "@mon/base";
import { buffers } from "../buffers.ts";
import { type WritePart, writeReportHead } from "../host-reports.ts";

/** Reports that are submitted together. */
export interface ImportPart extends WritePart {
  /** By report. */
  readonly timestampsMs: readonly number[];
}

/** Where a series is in the memory of a `SeriesBuffer`. */
export interface BufferedSeries {
  /** Its sample in the stored form (R2), without a value and then with one. */
  readonly start: number;
  readonly withValueStart: number;
  readonly end: number;
  /** Where the value is in the second form, from its start. */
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
  /** For each series that is not constant: where its values are in the source, and the offset of its value; −1 if that was +0. */
  readonly varying: readonly number[];
}

/** Writes reports into one of `buffers`. Most are a copy of the report before with other values. */
export class PartWriter implements ImportPart {
  readonly reports: Uint8Array[] = [];
  readonly sampleCounts: number[] = [];
  readonly timestampsMs: number[] = [];
  samples = 0;
  readonly #target: Memory;
  #written = 0;
  #last: LastReport | undefined;

  /** @param reportBytes - the size of the first report at most */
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

  /** Copies the samples of a report and replaces the values. @returns false if one has changed to or from +0, which has no field */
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
