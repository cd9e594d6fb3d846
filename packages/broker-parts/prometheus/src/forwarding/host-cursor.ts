import { hostIdFromAddress, Memory } from "@mon/base/internal";
import { isSameBytes } from "@mon/store/internal";
import { instanceRank, jobRank, noRank, rankOf } from "../host-labels.ts";
import type { ProtoReader } from "../proto-reader.ts";
import { SentSample } from "../sent-sample.ts";
import { SeriesLabels, type WriteVersion } from "../series-labels.ts";

/** The tag of a label in a series of version 1. */
const labelTag = 0x0a;

/**
 * Finds the hosts of the series of a request, and reads as little else as it can. It only chooses the broker that reads a series in full,
 * so a wrong host costs time, but changes no result.
 */
export class HostCursor {
  /** The host of the current series. */
  hostId = "";
  /** The timestamp of the first sample of the series at which the host has last changed, unless that is a native histogram. */
  timestampMs: number | undefined;
  readonly #bytes: Buffer;
  readonly #view: DataView;
  readonly #fallbackHost: string;
  readonly #isVersion1: boolean;
  readonly #labels: SeriesLabels;
  readonly #sample: SentSample;
  #rank = noRank;
  /** The offsets of the label that names the host, and of its value. */
  #labelStart = 0;
  #labelEnd = 0;
  #valueStart = -1;
  #valueEnd = -1;

  constructor(bytes: Buffer, version: WriteVersion, fallbackHost: string) {
    this.#bytes = bytes;
    this.#view = new Memory(bytes).view;
    this.#fallbackHost = fallbackHost;
    this.#isVersion1 = version === 1;
    this.#labels = new SeriesLabels(bytes, version);
    this.#sample = new SentSample(bytes);
  }

  /** Whether the id is that of a host, and not the name of a job or of the sender. */
  get isNamed(): boolean {
    return this.#rank < jobRank;
  }

  /** Reads a symbol whose tag has just been read. */
  readSymbol(request: ProtoReader): void {
    this.#labels.readSymbol(request);
  }

  /** Moves to a series. @returns whether its host may differ from that of the previous one @throws {MalformedRequest} */
  moveTo(series: ProtoReader): boolean {
    if (this.#isVersion1 && this.#rank <= instanceRank && this.#hasSameLabel(series)) return false;
    const start = this.#valueStart;
    const length = this.#valueEnd - start;
    this.#rank = noRank;
    this.#valueStart = this.#valueEnd = 0;
    this.#labels.read(series, this);
    const isSame =
      start >= 0 &&
      this.#valueEnd - this.#valueStart === length &&
      isSameBytes(this.#view, start, this.#view, this.#valueStart, length);
    if (isSame) return false;
    const value = this.#bytes.toString("utf8", this.#valueStart, this.#valueEnd);
    this.hostId = hostIdFromAddress(value) || this.#fallbackHost;
    const hasSample = this.#sample.readUsual(series.position, series.end) >= 0;
    this.timestampMs = hasSample ? this.#sample.timestampMs : undefined;
    return true;
  }

  /** Called by {@link SeriesLabels}. */
  addLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): void {
    const rank = rankOf(this.#view, nameStart, nameEnd - nameStart);
    if (rank >= this.#rank || valueStart === valueEnd) return;
    this.#rank = rank;
    this.#labelStart = this.#labels.labelStart;
    this.#labelEnd = this.#labels.labelEnd;
    this.#valueStart = valueStart;
    this.#valueEnd = valueEnd;
  }

  /** Whether a series has the label that named the last host. It gives up at a label of more than 127 bytes. */
  #hasSameLabel({ position, end }: ProtoReader): boolean {
    const view = this.#view;
    const size = this.#labelEnd - this.#labelStart;
    for (let at = position; at + size <= end && view.getUint8(at) === labelTag; ) {
      const length = view.getUint8(at + 1);
      if (length >= 0x80) return false;
      if (length + 2 === size && isSameBytes(view, at, view, this.#labelStart, size)) return true;
      at += length + 2;
    }
    return false;
  }
}
