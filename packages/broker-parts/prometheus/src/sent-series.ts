import { copyBytes, Memory } from "@mon/base";
import type { HostNames } from "@mon/intake";
import { noInstance } from "@mon/store";
import { isSameBytes, tag } from "@mon/store/driver";
import { instanceRank, isNameLabel, noRank, rankOf } from "./host-labels.ts";
import { MalformedRequest } from "./proto-reader.ts";
import type { Span } from "./sent-metadata.ts";

const instanceLabel = Buffer.from("instance");
const noInstanceField = Uint8Array.of(
  ...[tag.labels, 4 + instanceLabel.length + noInstance.length],
  ...[tag.labelName, instanceLabel.length, ...instanceLabel],
  ...[tag.labelValue, noInstance.length, ...Buffer.from(noInstance)],
);
/** Version 2 refers to texts, so that a small request could have a series of any size. */
const seriesBytesMax = 4_194_304;

/**
 * The series of a request that is being read: the places of its texts in the request. One object serves all series.
 *
 * A series without `instance` gets {@link noInstance}, so that it reads back without, where series of mon's own agents get their
 * host's id.
 */
export class SentSeries {
  readonly #bytes: Buffer;
  readonly #source: Memory;
  readonly #hosts: HostNames;
  readonly #fallbackHost: string;
  #nameStart = 0;
  #nameEnd = 0;
  /** For each label but the name: start and end of its name, and of its value. */
  readonly #labels: number[] = [];
  #labelsEnd = 0;
  #labelBytes = 0;
  #hasInstance = false;
  #hostRank = 0;
  #hostStart = 0;
  #hostEnd = 0;
  /** The last host that was looked up, and the place of its text: the series of a host mostly follow each other. */
  readonly #last: { hostId: string; start: number; end: number };

  /** @param fallbackHost - for series without a label that names a host */
  constructor(request: Buffer, hosts: HostNames, fallbackHost: string) {
    this.#bytes = request;
    this.#source = new Memory(request);
    this.#hosts = hosts;
    this.#fallbackHost = fallbackHost;
    this.#last = { hostId: fallbackHost, start: 0, end: 0 };
  }

  /** Begins the next series. */
  clear(): void {
    this.#nameStart = this.#nameEnd = this.#hostStart = this.#hostEnd = 0;
    this.#labelsEnd = this.#labelBytes = 0;
    this.#hasInstance = false;
    this.#hostRank = noRank;
  }

  /** @throws {MalformedRequest} when the series becomes too large */
  addLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): void {
    const { view } = this.#source;
    const nameBytes = nameEnd - nameStart;
    if (isNameLabel(view, nameStart, nameBytes)) {
      this.#nameStart = valueStart;
      this.#nameEnd = valueEnd;
      return;
    }
    const labels = this.#labels;
    labels[this.#labelsEnd++] = nameStart;
    labels[this.#labelsEnd++] = nameEnd;
    labels[this.#labelsEnd++] = valueStart;
    labels[this.#labelsEnd++] = valueEnd;
    this.#labelBytes += fieldBytes(fieldBytes(nameBytes) + fieldBytes(valueEnd - valueStart));
    if (this.#labelBytes > seriesBytesMax)
      throw new MalformedRequest(`a series has more than ${seriesBytesMax} bytes of labels: shorten them`);
    // An empty label is none.
    if (valueStart === valueEnd) return;
    const rank = rankOf(view, nameStart, nameBytes);
    this.#hasInstance ||= rank === instanceRank;
    if (rank >= this.#hostRank) return;
    this.#hostRank = rank;
    this.#hostStart = valueStart;
    this.#hostEnd = valueEnd;
  }

  /** The host that its labels name. */
  hostId(): string {
    const { view } = this.#source;
    const last = this.#last;
    const length = this.#hostEnd - this.#hostStart;
    if (length !== last.end - last.start || !isSameBytes(view, this.#hostStart, view, last.start, length)) {
      last.start = this.#hostStart;
      last.end = this.#hostEnd;
      last.hostId =
        this.#hosts.idOf(this.#bytes.toString("utf8", last.start, last.end)) || this.#fallbackHost;
    }
    return last.hostId;
  }

  /** The place of its metric's name. */
  get nameSpan(): Span {
    return [this.#nameStart, this.#nameEnd];
  }

  /** The place of the text that names its host. */
  get hostText(): { readonly hostStart: number; readonly hostLength: number } {
    return { hostStart: this.#hostStart, hostLength: this.#hostEnd - this.#hostStart };
  }

  /** The most bytes that {@link writeSample} writes. */
  get sampleBytesMax(): number {
    return fieldBytes(this.#contentBytes + 9);
  }

  get #contentBytes(): number {
    const added = this.#hasInstance ? 0 : noInstanceField.length;
    return fieldBytes(this.#nameEnd - this.#nameStart) + this.#labelBytes + added;
  }

  /** Whether the value at a place in the request is written; +0 is left out. @param valueAt - −1 for a sample without one */
  hasValue(valueAt: number): boolean {
    const { view } = this.#source;
    return valueAt >= 0 && (view.getInt32(valueAt) | view.getInt32(valueAt + 4)) !== 0;
  }

  /**
   * Writes a sample of the series in the form that is stored (R2), unchecked.
   *
   * @param valueAt - the place of its eight bytes in the request; −1 for 0
   * @returns where it ends
   */
  writeSample(target: Memory, start: number, valueAt: number): number {
    const hasValue = this.hasValue(valueAt);
    let at = writeHead(target.bytes, start, tag.samples, this.#contentBytes + (hasValue ? 9 : 0));
    at = this.#writeText(target, at, tag.name, this.#nameStart, this.#nameEnd);
    if (hasValue) {
      target.bytes[at] = tag.value;
      copyBytes(this.#source, valueAt, target, at + 1, 8);
      at += 9;
    }
    const labels = this.#labels;
    for (let i = 0; i < this.#labelsEnd; i += 4) {
      const nameStart = labels[i]!;
      const nameEnd = labels[i + 1]!;
      const valueStart = labels[i + 2]!;
      const valueEnd = labels[i + 3]!;
      const size = fieldBytes(nameEnd - nameStart) + fieldBytes(valueEnd - valueStart);
      at = writeHead(target.bytes, at, tag.labels, size);
      at = this.#writeText(target, at, tag.labelName, nameStart, nameEnd);
      at = this.#writeText(target, at, tag.labelValue, valueStart, valueEnd);
    }
    if (this.#hasInstance) return at;
    target.bytes.set(noInstanceField, at);
    return at + noInstanceField.length;
  }

  #writeText(target: Memory, at: number, fieldTag: number, start: number, end: number): number {
    const to = writeHead(target.bytes, at, fieldTag, end - start);
    copyBytes(this.#source, start, target, to, end - start);
    return to + end - start;
  }
}

/** The size of a field with so many bytes of content. */
function fieldBytes(length: number): number {
  return length < 0x80 ? 2 + length : 1 + Math.ceil((32 - Math.clz32(length)) / 7) + length;
}

/** Writes the tag and the length of a field. @returns where its content begins */
function writeHead(bytes: Uint8Array, start: number, fieldTag: number, length: number): number {
  let at = start;
  bytes[at++] = fieldTag;
  let rest = length;
  for (; rest >= 0x80; rest >>>= 7) bytes[at++] = (rest & 0x7f) | 0x80;
  bytes[at++] = rest;
  return at;
}
