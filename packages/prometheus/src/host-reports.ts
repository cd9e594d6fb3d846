import { tag } from "@mon/store/driver";
import { buffers } from "./buffers.ts";
import { copyBytes, Memory } from "./copy-bytes.ts";
import { copyScrape, type Scrape } from "./copy-scrape.ts";
import type { SentSeries } from "./sent-series.ts";

/** A part of a request. */
export interface WritePart {
  /** As the intake takes them: host, time, and the samples in the form that is stored. Views of one of `buffers`. */
  readonly reports: readonly Uint8Array[];
  /** By report. */
  readonly sampleCounts: readonly number[];
  readonly samples: number;
}

/** A report that samples are added to. */
interface OpenReport {
  readonly hostId: string;
  readonly timestampMs: number;
  samples: number;
  /** Start and end of each run of its samples in the buffer. */
  readonly runs: number[];
}

/** Two tags, the length of the host id, and the time. */
const headBytes = 11;

/** The buffer that the last part was gathered in, for the next one of any request; larger ones are not kept. */
let spare: Memory | undefined;
const spareBytesMax = 4 * 1024 * 1024;
const empty = new Memory(new Uint8Array(0));

/** Gathers samples that come series by series into one report for each host and instant. Creates no object for a sample. */
export class HostReports {
  readonly #reports = new Map<string, Map<number, OpenReport>>();
  #last: OpenReport | undefined;
  #buffer = empty;
  #samples = 0;
  #bytes = 0;

  /** Samples since the last {@link take}. */
  get samples(): number {
    return this.#samples;
  }

  /** Their size. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Of the last sample. */
  get lastHostId(): string | undefined {
    return this.#last?.hostId;
  }

  /** @param valueAt - see {@link SentSeries.writeSample} */
  add(hostId: string, timestampMs: number, series: SentSeries, valueAt: number): void {
    const start = this.#bytes;
    if (start === 0 && spare !== undefined) [this.#buffer, spare] = [spare, undefined];
    const needed = start + series.sampleBytesMax;
    if (needed > this.#buffer.bytes.length) {
      const larger = new Memory(Buffer.allocUnsafe(2 * needed));
      copyBytes(this.#buffer, 0, larger, 0, start);
      this.#buffer = larger;
    }
    this.#bytes = series.writeSample(this.#buffer, start, valueAt);
    this.#samples++;
    let report = this.#last;
    if (report?.hostId === hostId && report.timestampMs === timestampMs)
      report.runs[report.runs.length - 1] = this.#bytes;
    else {
      report = this.#reportOf(hostId, timestampMs);
      report.runs.push(start, this.#bytes);
      this.#last = report;
    }
    report.samples++;
  }

  /**
   * Adds the series that follow to the report of the last sample, as far as {@link copyScrape} gets.
   *
   * @returns where the request goes on
   */
  addScrape(request: Memory, from: number, scrape: Scrape, samplesMax: number): number {
    const report = this.#last!;
    const copied = copyScrape(request, this.#buffer, scrape, { from, to: this.#bytes, samples: samplesMax });
    this.#bytes = copied.to;
    this.#samples += copied.samples;
    report.samples += copied.samples;
    report.runs[report.runs.length - 1] = copied.to;
    return copied.from;
  }

  /** Takes the reports of all samples since the last call. */
  take(): WritePart {
    const open = [...this.#reports.values()].flatMap((ofHost) => [...ofHost.values()]);
    const size = open.reduce((sum, { hostId }) => sum + headBytes + hostId.length, this.#bytes);
    const target = new Memory(buffers.take(size));
    let at = 0;
    const reports = open.map(({ hostId, timestampMs, runs }) => {
      const start = at;
      at = writeHead(target, at, hostId, timestampMs);
      for (let i = 0; i < runs.length; i += 2) {
        const length = runs[i + 1]! - runs[i]!;
        copyBytes(this.#buffer, runs[i]!, target, at, length);
        at += length;
      }
      return target.bytes.subarray(start, at);
    });
    const part = { reports, sampleCounts: open.map(({ samples }) => samples), samples: this.#samples };
    if (this.#buffer.bytes.length <= spareBytesMax) spare = this.#buffer;
    this.#buffer = empty;
    this.#reports.clear();
    this.#last = undefined;
    this.#samples = 0;
    this.#bytes = 0;
    return part;
  }

  #reportOf(hostId: string, timestampMs: number): OpenReport {
    let ofHost = this.#reports.get(hostId);
    if (ofHost === undefined) {
      ofHost = new Map();
      this.#reports.set(hostId, ofHost);
    }
    let report = ofHost.get(timestampMs);
    if (report === undefined) {
      report = { hostId, timestampMs, samples: 0, runs: [] };
      ofHost.set(timestampMs, report);
    }
    return report;
  }
}

/** @param hostId - ASCII, and shorter than 128. @returns where the samples begin */
function writeHead({ bytes, view }: Memory, start: number, hostId: string, timestampMs: number): number {
  let at = start;
  bytes[at++] = tag.hostId;
  bytes[at++] = hostId.length;
  for (let i = 0; i < hostId.length; i++) bytes[at++] = hostId.charCodeAt(i);
  bytes[at++] = tag.timestampMs;
  // A report has no time before 1970: the earliest one is rejected as too old, too.
  const time = timestampMs < 0 ? 1 : timestampMs;
  view.setUint32(at, time % 2 ** 32, true);
  view.setUint32(at + 4, time / 2 ** 32, true);
  return at + 8;
}
