import type { ReportInput, SampleInput } from "@mon/client";
import { decodeSamples, type EncodedReport, staleMarkerBits, writeFieldHeader } from "@mon/client/internal";
import type { Series } from "./series-cache.ts";
import { fieldEnd } from "./series-key.ts";

/** The size limits of one report, which keep it within a broker's limits. */
const reportSamplesMax = 500;
const reportBytesMax = 524_288;

/** The tags of the fields of `mon.v1.Report` and `mon.v1.Sample`. */
const tags = { hostId: 0x0a, timestamp: 0x11, sample: 0x1a, value: 0x11, kind: 0x20 } as const;
const fixed64FieldBytes = 9;
/** An upper bound on the bytes of a report with one sample, apart from the key of its series. */
const overheadBytesMax = 256;

/** All writers share this buffer. It grows only for a single series that is larger. */
let buffer = Buffer.allocUnsafeSlow(reportBytesMax);
let view = new DataView(buffer.buffer);

/** A report of scraped samples. It is either passed to the client, which frees its bytes, or decoded to be shown. */
export class ScrapeReport implements ReportInput {
  readonly hostId: string;
  readonly timestampMs: number;
  readonly scraped = true;
  readonly encoded: EncodedReport;

  constructor(hostId: string, timestampMs: number, encoded: EncodedReport) {
    this.hostId = hostId;
    this.timestampMs = timestampMs;
    this.encoded = encoded;
  }

  get samples(): SampleInput[] {
    return decodeSamples(this.encoded.bytes);
  }

  toJSON(): ReportInput {
    const { hostId, timestampMs, samples, scraped } = this;
    return { hostId, timestampMs, samples, scraped };
  }
}

/**
 * Encodes samples as reports, with the same bytes as `@mon/client`. Add the samples of a timestamp in the order of their keys, and call
 * {@link flush} before another writer is used.
 */
export class ReportWriter {
  readonly #hostId: string;
  readonly #onReport: (report: ScrapeReport) => void;
  readonly #onOutcome: EncodedReport["onOutcome"];
  #timestampMs = 0;
  #samples = 0;
  #length = 0;

  constructor(
    hostId: string,
    onReport: (report: ScrapeReport) => void,
    onOutcome?: EncodedReport["onOutcome"],
  ) {
    this.#hostId = hostId;
    this.#onReport = onReport;
    this.#onOutcome = onOutcome;
  }

  /** Adds a sample, or a stale marker, whose `value` is ignored. */
  add({ key, kind }: Series, timestampMs: number, value: number, isStale: boolean): void {
    const neededBytes = key.length + overheadBytesMax;
    const isFull = this.#samples === reportSamplesMax || this.#length + neededBytes > reportBytesMax;
    if (isFull || timestampMs !== this.#timestampMs) this.flush();
    if (this.#samples++ === 0) this.#begin(timestampMs, neededBytes);

    // Canonical Protobuf omits plus zero.
    const valueBytes = isStale || !Object.is(value, 0) ? fixed64FieldBytes : 0;
    const length = key.length + valueBytes + (kind === undefined ? 0 : 2);
    const start = writeFieldHeader(buffer, this.#length, tags.sample, length);
    buffer.write(key, start + valueBytes, key.length, "latin1");
    if (valueBytes > 0) {
      // The value belongs between the name and the labels.
      const nameEnd = start + fieldEnd(key, 0);
      buffer.copyWithin(start, start + valueBytes, nameEnd + valueBytes);
      buffer[nameEnd] = tags.value;
      if (isStale) view.setBigUint64(nameEnd + 1, staleMarkerBits, true);
      else view.setFloat64(nameEnd + 1, value, true);
    }
    this.#length = start + length;
    if (kind === undefined) return;
    buffer[this.#length - 2] = tags.kind;
    buffer[this.#length - 1] = kind === "gauge" ? 1 : 2;
  }

  /** Ends the current report. */
  flush(): void {
    if (this.#samples === 0) return;
    const bytes = Buffer.allocUnsafeSlow(this.#length);
    buffer.copy(bytes);
    const encoded = {
      bytes,
      samples: this.#samples,
      scraped: true,
      ownsBuffer: true,
      onOutcome: this.#onOutcome,
    };
    this.#samples = 0;
    this.#onReport(new ScrapeReport(this.#hostId, this.#timestampMs, encoded));
  }

  #begin(timestampMs: number, neededBytes: number): void {
    if (neededBytes > buffer.length) {
      buffer = Buffer.allocUnsafeSlow(neededBytes);
      view = new DataView(buffer.buffer);
    }
    // A host id has at most 128 ASCII characters.
    const start = writeFieldHeader(buffer, 0, tags.hostId, this.#hostId.length);
    const end = start + buffer.write(this.#hostId, start, "latin1");
    buffer[end] = tags.timestamp;
    view.setBigUint64(end + 1, BigInt(timestampMs), true);
    this.#timestampMs = timestampMs;
    this.#length = end + fixed64FieldBytes;
  }
}
