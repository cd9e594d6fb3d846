import { copyWords } from "@mon/base";
import type { ValueBits } from "@mon/store";

const encoder = new TextEncoder();
/** Runs up to this length are copied word by word, which is faster for them than a call. */
const shortBytesMax = 128;

/**
 * Memory in which a report is cleaned: a copy of the report, followed by everything that is encoded from it, so that one
 * position is enough to refer to either. It grows with the largest report, and does not shrink.
 */
export class EncodeBuffer {
  /** These two are replaced when the buffer grows. */
  bytes: Uint8Array = new Uint8Array(4_096);
  view: DataView = new DataView(this.bytes.buffer);
  /** Bytes in use. */
  length = 0;

  clear(): void {
    this.length = 0;
  }

  /** Replaces the content with a copy of a report. */
  put(report: Uint8Array): void {
    this.clear();
    this.#reserve(report.length);
    this.bytes.set(report);
    this.length = report.length;
  }

  /** Appends a copy of `bytes[start, end)`. */
  copy(start: number, end: number): void {
    const size = end - start;
    this.#reserve(size);
    if (size > shortBytesMax) this.bytes.copyWithin(this.length, start, end);
    else copyWords(this.view, start, this.view, this.length, size);
    this.length += size;
  }

  /** Appends a copy of other bytes. */
  add(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Appends a copy of `bytes[start, end)`, which are in no buffer. */
  addRange(bytes: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start);
    const to = this.length - start;
    const own = this.bytes;
    for (let i = start; i < end; i++) own[to + i] = bytes[i]!;
    this.length = to + end;
  }

  /** Appends a text in UTF-8. */
  addText(text: string): void {
    const { length } = text;
    this.#reserve(length);
    const { bytes } = this;
    // Nearly all texts are short and ASCII, for which this is faster than TextEncoder.
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) {
        this.add(encoder.encode(text.slice(i)));
        return;
      }
      bytes[this.length++] = code;
    }
  }

  /** Appends the eight bytes of a double. */
  addBits({ high, low }: ValueBits): void {
    this.#reserve(8);
    this.view.setUint32(this.length, low, true);
    this.view.setUint32(this.length + 4, high, true);
    this.length += 8;
  }

  addByte(byte: number): void {
    this.#reserve(1);
    this.bytes[this.length++] = byte;
  }

  /** Appends a tag of one byte, and an unsigned 32-bit integer as a minimal varint. */
  addVarint(fieldTag: number, value: number): void {
    this.#reserve(6);
    const { bytes } = this;
    let position = this.length;
    bytes[position++] = fieldTag;
    let rest = value;
    while (rest >= 0x80) {
      bytes[position++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    bytes[position++] = rest;
    this.length = position;
  }

  /** Makes room for so many more bytes, plus the seven that {@link copy} may write too many. */
  #reserve(size: number): void {
    const needed = this.length + size + 7;
    if (needed <= this.bytes.length) return;
    const larger = new Uint8Array(2 * needed);
    larger.set(this.bytes.subarray(0, this.length));
    this.bytes = larger;
    this.view = new DataView(larger.buffer);
  }
}
