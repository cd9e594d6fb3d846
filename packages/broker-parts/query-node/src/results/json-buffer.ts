import { formatNumber } from "@mon/promql/internal";

const initialBytes = 4_096;
/** Maximum length of a formatted number: a sign, `0.00000` and 17 digits. */
const numberBytesMax = 25;
/** Below this, a number with three decimals has at most 15 digits. No two such decimals are the same double. */
const shortNumberMax = 1e12;
const zero = "0".charCodeAt(0);
const point = ".".charCodeAt(0);

/** Collects JSON as UTF-8. Building a large response from strings allocates several of them for each sample. */
export class JsonBuffer {
  #bytes = Buffer.allocUnsafe(initialBytes);
  #view = viewOf(this.#bytes);
  #length = 0;

  /** The number of bytes that were written since the last {@link JsonBuffer.take}. */
  get length(): number {
    return this.#length;
  }

  text(text: string): void {
    this.#reserve(3 * text.length);
    this.#length += this.#bytes.write(text, this.#length);
  }

  /** Appends a few bytes. Up to three bytes after `end` are read too, and must exist. */
  copy(source: DataView, start: number, end: number): void {
    this.#reserve(end - start + 3);
    const view = this.#view;
    for (let from = start, to = this.#length; from < end; from += 4, to += 4)
      view.setInt32(to, source.getInt32(from, true), true);
    this.#length += end - start;
  }

  /** Appends what `formatNumber` returns. Most stored values and all timestamps are short decimals, which need no string. */
  number(value: number): void {
    this.#reserve(numberBytesMax);
    const thousandths = Math.round(value * 1_000);
    if (!(value > 0 && value < shortNumberMax && thousandths / 1_000 === value)) {
      this.ascii(formatNumber(value));
      return;
    }
    const whole = Math.floor(value);
    const millions = Math.floor(whole / 1e6);
    if (millions > 0) this.#digits(millions, 1);
    this.#digits(whole - millions * 1e6, millions > 0 ? 6 : 1);
    if (whole === value) return;
    this.#bytes[this.#length++] = point;
    this.#digits(thousandths - whole * 1_000, 3);
    while (this.#bytes[this.#length - 1] === zero) this.#length--;
  }

  /** Appends a short ASCII string, faster than {@link JsonBuffer.text}. */
  ascii(text: string): void {
    this.#reserve(text.length);
    const bytes = this.#bytes;
    const start = this.#length;
    for (let i = 0; i < text.length; i++) bytes[start + i] = text.charCodeAt(i);
    this.#length += text.length;
  }

  /** Returns what was written, and starts again. The returned bytes are never overwritten. */
  take(): Buffer {
    const taken = Buffer.from(this.#bytes.subarray(0, this.#length));
    this.#length = 0;
    return taken;
  }

  /** Appends an integer below a million, padded with zeros to a width. */
  #digits(integer: number, widthMin: number): void {
    let rest = integer | 0;
    let width = 1;
    for (let limit = 10; limit <= rest || width < widthMin; limit *= 10) width++;
    const bytes = this.#bytes;
    const start = this.#length;
    for (let at = start + width - 1; at >= start; at--, rest = (rest / 10) | 0)
      bytes[at] = zero + (rest % 10);
    this.#length += width;
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes > this.#bytes.length) this.#grow(4 * this.#length + bytes);
  }

  #grow(bytes: number): void {
    const larger = Buffer.allocUnsafe(bytes);
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
    this.#view = viewOf(larger);
  }
}

export function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}
