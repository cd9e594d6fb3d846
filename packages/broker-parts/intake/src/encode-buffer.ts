import { copyWords } from "@mon/base/internal";
import type { ValueBits } from "@mon/store/internal";

const encoder = new TextEncoder();
/** Ranges up to this length are copied word by word, which is faster for them than `copyWithin`. */
const shortBytesMax = 128;

/**
 * Scratch buffer for cleaning a report. It holds a copy of the report, followed by everything that is encoded from it, so that a
 * single offset can refer to either. It grows to fit the largest report, and never shrinks.
 */
export class EncodeBuffer {
  /** `bytes` and `view` are replaced when the buffer grows. */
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

  /** Appends a copy of `bytes[start, end)`, where `bytes` is an array outside this buffer. */
  addRange(bytes: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start);
    const to = this.length - start;
    const own = this.bytes;
    for (let i = start; i < end; i++) own[to + i] = bytes[i]!;
    this.length = to + end;
  }

  /** Appends a string as UTF-8. */
  addText(text: string): void {
    const { length } = text;
    this.#reserve(length);
    const { bytes } = this;
    // Nearly all strings are short and ASCII, and for those this loop is faster than TextEncoder.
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

  /** Ensures capacity for `size` more bytes, plus the seven that {@link copy} may write past its end. */
  #reserve(size: number): void {
    const needed = this.length + size + 7;
    if (needed <= this.bytes.length) return;
    const larger = new Uint8Array(2 * needed);
    larger.set(this.bytes.subarray(0, this.length));
    this.bytes = larger;
    this.view = new DataView(larger.buffer);
  }
}
