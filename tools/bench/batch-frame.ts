import { frameHeadBytes } from "@mon/base/internal";
import { grpcFrame } from "@mon/proto/frames";
import { hostDigits, type ReportTemplate, valueRows } from "./corpus.ts";
import type { HostCycle } from "./host-cycle.ts";
import type { Batch } from "./lane.ts";

/** Field tags of `mon.v1.ReportRequest`. */
const sequenceTag = 0x08;
const reportsTag = 0x12;

/**
 * A gRPC frame with one `mon.v1.ReportRequest`, encoded once. Before each send, {@link renew} overwrites hosts, timestamps and
 * values in place. This is much cheaper than encoding, and costs the same for every server.
 */
export class BatchFrame implements Batch {
  /** What to send. */
  readonly bytes: Buffer;
  readonly sequence: number;
  readonly reports: number;

  readonly #template: ReportTemplate;
  readonly #view: DataView;
  readonly #firstReport: number;
  readonly #stride: number;
  #row: number;

  /** @param sequence - the batch's fixed sequence number, which must be unique on its stream */
  constructor(template: ReportTemplate, reports: number, sequence: number) {
    const length = varint(template.bytes.length);
    const field = Buffer.concat([Uint8Array.of(reportsTag), length, template.bytes]);
    const head = Uint8Array.of(sequenceTag, ...varint(sequence));
    this.bytes = Buffer.from(grpcFrame(Buffer.concat([head, ...Array<Buffer>(reports).fill(field)])).buffer);
    this.sequence = sequence;
    this.reports = reports;
    this.#template = template;
    this.#view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    this.#firstReport = frameHeadBytes + head.length + 1 + length.length;
    this.#stride = field.length;
    this.#row = (sequence * 97) % valueRows;
  }

  /** O(samples), no allocation. */
  renew(cycle: HostCycle): void {
    const { hostOffset, timestampOffset, valueOffsets, values } = this.#template;
    const view = this.#view;
    const samples = valueOffsets.length;
    let start = this.#firstReport;
    for (let report = 0; report < this.reports; report++, start += this.#stride) {
      cycle.next();
      writeDigits(this.bytes, start + hostOffset, cycle.host);
      view.setUint32(start + timestampOffset, cycle.timestampLow, true);
      view.setUint32(start + timestampOffset + 4, cycle.timestampHigh, true);
      if (++this.#row === valueRows) this.#row = 0;
      const row = this.#row * samples;
      for (let i = 0; i < samples; i++) view.setFloat64(start + valueOffsets[i]!, values[row + i]!, true);
    }
  }
}

function writeDigits(bytes: Uint8Array, offset: number, number: number): void {
  let rest = number;
  for (let i = hostDigits - 1; i >= 0; i--) {
    bytes[offset + i] = 0x30 + (rest % 10);
    rest = Math.floor(rest / 10);
  }
}

function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return Uint8Array.of(...bytes, rest);
}
