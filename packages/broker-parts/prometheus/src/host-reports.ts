import { copyBytes, Memory } from "@mon/base/internal";
import { fieldEnd, tag, varintEnd } from "@mon/store/internal";
import { buffers } from "./buffers.ts";
import { putVarint } from "./proto-writer.ts";
import type { SentSeries } from "./sent-series.ts";

/** A part of a request, which is submitted to the intake as one batch. */
export interface WritePart {
  /** Encoded reports for the intake: host, timestamp, and samples in the stored form. All are views of one pooled buffer. */
  readonly reports: readonly Uint8Array[];
  /** The number of samples in each report. */
  readonly sampleCounts: readonly number[];
  readonly samples: number;
}

/** A report that samples are added to. */
interface OpenReport {
  readonly hostId: string;
  readonly timestampMs: number;
  samples: number;
  /** The encoded size of its samples. */
  bytes: number;
  /** Start and end of each run of its samples in the buffer. */
  readonly runs: number[];
  /**
   * Two numbers for each sample that is a copy with another value: the value's offset in the report's samples, and its offset
   * in the request.
   */
  readonly values: number[];
  /** The report that got the next sample after this one. The series of a host mostly have the same timestamps. */
  next: OpenReport | undefined;
}

/** Where a sample of the current series is in the buffer; `start` is −1 until one is written. */
interface WrittenSample {
  start: number;
  end: number;
  /** The offset of its value from `start`. */
  valueOffset: number;
}

/** Maximum size of a report's header without the host id: two tags, up to two bytes for the id's length, and the timestamp. */
const reportHeadBytes = 12;

/** The buffer of the last finished part, kept for the next part of any request. Buffers above `spareBytesMax` are not kept. */
let spare: Memory | undefined;
const spareBytesMax = 4 * 1024 * 1024;
const empty = new Memory(new Uint8Array(0));

/**
 * Regroups the samples of series that have no slot into one encoded report per host and timestamp. It allocates no object per sample. A
 * series is encoded once, and its further samples are copies with the value replaced.
 */
export class HostReports {
  readonly #request: Memory;
  readonly #reports = new Map<string, Map<number, OpenReport>>();
  #last: OpenReport | undefined;
  #buffer = empty;
  /** Bytes in use in the buffer. */
  #written = 0;
  /** A sample with the value 0 has no field for it, so a series has two encodings. */
  readonly #withValue: WrittenSample = { start: -1, end: 0, valueOffset: 0 };
  readonly #withoutValue: WrittenSample = { start: -1, end: 0, valueOffset: 0 };
  #samples = 0;
  #bytes = 0;

  constructor(request: Memory) {
    this.#request = request;
  }

  /** Samples since the last {@link take}. */
  get samples(): number {
    return this.#samples;
  }

  /** The encoded size of the samples since the last {@link take}. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Must be called before the first sample of each series. */
  beginSeries(): void {
    this.#withValue.start = this.#withoutValue.start = -1;
  }

  /** @param valueAt - see {@link SentSeries.writeSample} */
  add(hostId: string, timestampMs: number, series: SentSeries, valueAt: number): void {
    const report = this.#nextReport(hostId, timestampMs);
    const hasValue = series.hasValue(valueAt);
    const sample = hasValue ? this.#withValue : this.#withoutValue;
    if (sample.start < 0) this.#write(sample, series, valueAt);
    else if (hasValue) report.values.push(report.bytes + sample.valueOffset, valueAt);
    this.#addSample(report, sample);
  }

  /** Encodes a sample at the end of the buffer. */
  #write(sample: WrittenSample, series: SentSeries, valueAt: number): void {
    this.#reserve(series.sampleBytesMax);
    const { bytes } = this.#buffer;
    sample.start = this.#written;
    sample.end = this.#written = series.writeSample(this.#buffer, sample.start, valueAt);
    // The value follows the name's field and its own tag.
    sample.valueOffset = fieldEnd(bytes, varintEnd(bytes, sample.start + 1)) + 1 - sample.start;
  }

  #reserve(bytes: number): void {
    if (this.#written === 0 && spare !== undefined) [this.#buffer, spare] = [spare, undefined];
    const needed = this.#written + bytes;
    if (needed <= this.#buffer.bytes.length) return;
    const larger = new Memory(Buffer.allocUnsafe(2 * needed));
    copyBytes(this.#buffer, 0, larger, 0, this.#written);
    this.#buffer = larger;
  }

  #addSample(report: OpenReport, { start, end }: WrittenSample): void {
    const { runs } = report;
    if (runs.length > 0 && runs[runs.length - 1] === start) runs[runs.length - 1] = end;
    else runs.push(start, end);
    report.samples++;
    report.bytes += end - start;
    this.#samples++;
    this.#bytes += end - start;
  }

  /** Takes the reports of all samples since the last call. */
  take(): WritePart {
    const open = [...this.#reports.values()].flatMap((ofHost) => [...ofHost.values()]);
    const size = open.reduce((sum, { hostId }) => sum + reportHeadBytes + hostId.length, this.#bytes);
    const target = new Memory(buffers.take(size));
    let at = 0;
    const reports = open.map((report) => {
      const start = at;
      at = this.#writeSamples(target, writeReportHead(target, at, report.hostId, report.timestampMs), report);
      return target.bytes.subarray(start, at);
    });
    const part = { reports, sampleCounts: open.map(({ samples }) => samples), samples: this.#samples };
    if (this.#buffer.bytes.length <= spareBytesMax) spare = this.#buffer;
    this.#buffer = empty;
    this.#reports.clear();
    this.#last = undefined;
    this.#samples = 0;
    this.#bytes = this.#written = 0;
    // The current series may continue in the next part.
    this.beginSeries();
    return part;
  }

  /** @returns where the samples end */
  #writeSamples(target: Memory, start: number, { runs, values }: OpenReport): number {
    let at = start;
    for (let i = 0; i < runs.length; i += 2) {
      const length = runs[i + 1]! - runs[i]!;
      copyBytes(this.#buffer, runs[i]!, target, at, length);
      at += length;
    }
    const read = this.#request.view;
    const written = target.view;
    for (let i = 0; i < values.length; i += 2)
      written.setBigInt64(start + values[i]!, read.getBigInt64(values[i + 1]!, true), true);
    return at;
  }

  /** Returns the report for the next sample, and remembers it as the last report. */
  #nextReport(hostId: string, timestampMs: number): OpenReport {
    const last = this.#last;
    if (last?.timestampMs === timestampMs && last.hostId === hostId) return last;
    let report = last?.next;
    if (report?.timestampMs !== timestampMs || report.hostId !== hostId) {
      report = this.#reportOf(hostId, timestampMs);
      if (last !== undefined) last.next = report;
    }
    this.#last = report;
    return report;
  }

  #reportOf(hostId: string, timestampMs: number): OpenReport {
    let ofHost = this.#reports.get(hostId);
    if (ofHost === undefined) {
      ofHost = new Map();
      this.#reports.set(hostId, ofHost);
    }
    let report = ofHost.get(timestampMs);
    if (report === undefined) {
      report = { hostId, timestampMs, samples: 0, bytes: 0, runs: [], values: [], next: undefined };
      ofHost.set(timestampMs, report);
    }
    return report;
  }
}

/**
 * Writes a report's host id, which must be ASCII, and its timestamp.
 *
 * @returns the offset at which the samples begin
 */
function writeReportHead(
  { bytes, view }: Memory,
  start: number,
  hostId: string,
  timestampMs: number,
): number {
  let at = start;
  bytes[at++] = tag.hostId;
  at = putVarint(bytes, at, hostId.length);
  for (let i = 0; i < hostId.length; i++) bytes[at++] = hostId.charCodeAt(i);
  bytes[at++] = tag.timestampMs;
  // Reports cannot encode times before 1970. The timestamp 1 replaces them, and is likewise rejected as too old.
  const time = timestampMs < 0 ? 1 : timestampMs;
  view.setUint32(at, time % 2 ** 32, true);
  view.setUint32(at + 4, time / 2 ** 32, true);
  return at + 8;
}
