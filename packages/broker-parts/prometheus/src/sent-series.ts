import { copyBytes, hostIdFromAddress, Memory } from "@mon/base/internal";
import { isSameBytes, noInstance, tag } from "@mon/store/internal";
import { instanceRank, isNameLabel, noRank, rankOf } from "./host-labels.ts";
import { MalformedRequest } from "./proto-reader.ts";
import type { Span } from "./sent-metadata.ts";

const instanceLabel = Buffer.from("instance");
const noInstanceField = Uint8Array.of(
  ...[tag.labels, 4 + instanceLabel.length + noInstance.length],
  ...[tag.labelName, instanceLabel.length, ...instanceLabel],
  ...[tag.labelValue, noInstance.length, ...Buffer.from(noInstance)],
);
/** Maximum size of a series' labels. Version 2 uses a symbol table, so a small request could expand to a series of any size. */
const seriesBytesMax = 4_194_304;

/**
 * The series that is currently being parsed, held as the offsets of its strings in the request. One object is reused for all
 * series.
 *
 * A series without `instance` is stored with {@link noInstance}, so that it reads back without that label. Otherwise queries
 * would fill in the host id, as they do for the series of mon's own agents.
 */
export class SentSeries {
  readonly #bytes: Buffer;
  readonly #source: Memory;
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
  /** The last host that was looked up, and the offsets of its label value. The series of a host are usually consecutive. */
  readonly #last: { hostId: string; start: number; end: number };

  /** @param fallbackHost - for series without a label that names a host */
  constructor(request: Buffer, fallbackHost: string) {
    this.#bytes = request;
    this.#source = new Memory(request);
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
    // A label with an empty value counts as absent.
    if (valueStart === valueEnd) return;
    const labels = this.#labels;
    labels[this.#labelsEnd++] = nameStart;
    labels[this.#labelsEnd++] = nameEnd;
    labels[this.#labelsEnd++] = valueStart;
    labels[this.#labelsEnd++] = valueEnd;
    this.#labelBytes += fieldBytes(fieldBytes(nameBytes) + fieldBytes(valueEnd - valueStart));
    if (this.#labelBytes > seriesBytesMax)
      throw new MalformedRequest(`a series has more than ${seriesBytesMax} bytes of labels: shorten them`);
    const rank = rankOf(view, nameStart, nameBytes);
    this.#hasInstance ||= rank === instanceRank;
    if (rank >= this.#hostRank) return;
    this.#hostRank = rank;
    this.#hostStart = valueStart;
    this.#hostEnd = valueEnd;
  }

  /** Returns the host that the series' labels name. */
  hostId(): string {
    const { view } = this.#source;
    const last = this.#last;
    const length = this.#hostEnd - this.#hostStart;
    if (length !== last.end - last.start || !isSameBytes(view, this.#hostStart, view, last.start, length)) {
      last.start = this.#hostStart;
      last.end = this.#hostEnd;
      last.hostId =
        hostIdFromAddress(this.#bytes.toString("utf8", last.start, last.end)) || this.#fallbackHost;
    }
    return last.hostId;
  }

  /** The offsets of the metric name in the request. */
  get nameSpan(): Span {
    return [this.#nameStart, this.#nameEnd];
  }

  /** Whether the labels that were sent are all that is stored, and decide the host whoever sends them. Call {@link hostId} first. */
  get isSelfContained(): boolean {
    return this.#hasInstance && this.#last.hostId !== this.#fallbackHost;
  }

  /** The most bytes that {@link writeSample} writes. */
  get sampleBytesMax(): number {
    return fieldBytes(this.#contentBytes + 9);
  }

  get #contentBytes(): number {
    const added = this.#hasInstance ? 0 : noInstanceField.length;
    return fieldBytes(this.#nameEnd - this.#nameStart) + this.#labelBytes + added;
  }

  /**
   * Whether the sample needs a value field, which is omitted for +0.
   *
   * @param valueAt - the value's offset in the request, or −1 if the sample has none
   */
  hasValue(valueAt: number): boolean {
    const { view } = this.#source;
    return valueAt >= 0 && (view.getInt32(valueAt) | view.getInt32(valueAt + 4)) !== 0;
  }

  /**
   * Writes a sample of the series in the stored form (R2), without validating it.
   *
   * @param valueAt - the offset of the eight-byte value in the request, or −1 for the value 0
   * @returns the end offset of the sample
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
    let lacksInstance = !this.#hasInstance;
    for (let i = 0; i < this.#labelsEnd; i += 4) {
      const nameStart = labels[i]!;
      const nameEnd = labels[i + 1]!;
      // Sorted labels stay sorted, because only then does a dictionary find the series.
      if (lacksInstance && this.#isAfterInstance(nameStart, nameEnd)) {
        at = writeNoInstance(target, at);
        lacksInstance = false;
      }
      const valueStart = labels[i + 2]!;
      const valueEnd = labels[i + 3]!;
      const size = fieldBytes(nameEnd - nameStart) + fieldBytes(valueEnd - valueStart);
      at = writeHead(target.bytes, at, tag.labels, size);
      at = this.#writeText(target, at, tag.labelName, nameStart, nameEnd);
      at = this.#writeText(target, at, tag.labelValue, valueStart, valueEnd);
    }
    return lacksInstance ? writeNoInstance(target, at) : at;
  }

  #isAfterInstance(nameStart: number, nameEnd: number): boolean {
    for (let i = 0; i < instanceLabel.length && nameStart + i < nameEnd; i++) {
      const difference = this.#bytes[nameStart + i]! - instanceLabel[i]!;
      if (difference !== 0) return difference > 0;
    }
    return nameEnd - nameStart > instanceLabel.length;
  }

  /** Encodes the series as a sample without a value. */
  encode(): Uint8Array {
    const encoded = new Memory(Buffer.allocUnsafe(this.sampleBytesMax));
    return encoded.bytes.subarray(0, this.writeSample(encoded, 0, -1));
  }

  #writeText(target: Memory, at: number, fieldTag: number, start: number, end: number): number {
    const to = writeHead(target.bytes, at, fieldTag, end - start);
    copyBytes(this.#source, start, target, to, end - start);
    return to + end - start;
  }
}

function writeNoInstance({ bytes }: Memory, at: number): number {
  bytes.set(noInstanceField, at);
  return at + noInstanceField.length;
}

/** Returns the encoded size of a field with `length` bytes of content. */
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
