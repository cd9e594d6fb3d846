const encoder = new TextEncoder();

/** Writes big-endian numbers, strings and bytes into a fixed buffer. The caller must make the buffer large enough. */
export class ByteWriter {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #from: number;
  #at: number;

  /** @param headroom - bytes to leave free at the start of the buffer */
  constructor(sizeMax: number, headroom = 0) {
    this.#bytes = new Uint8Array(headroom + sizeMax);
    this.#view = new DataView(this.#bytes.buffer);
    this.#from = headroom;
    this.#at = headroom;
  }

  /** Returns a view of the written bytes. Do not write afterwards. */
  finish(): Uint8Array {
    return this.#bytes.subarray(this.#from, this.#at);
  }

  u8(value: number): void {
    this.#view.setUint8(this.#at, value);
    this.#at += 1;
  }

  u32(value: number): void {
    this.#view.setUint32(this.#at, value);
    this.#at += 4;
  }

  /** A number from 0 to 2^53 − 1 in 8 bytes. */
  u64(value: number): void {
    this.#view.setUint32(this.#at, value / 0x1_0000_0000);
    this.#view.setUint32(this.#at + 4, value);
    this.#at += 8;
  }

  f64(value: number): void {
    this.#view.setFloat64(this.#at, value);
    this.#at += 8;
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  /** Length in 4 bytes, then UTF-8. */
  text(value: string): void {
    const { written } = encoder.encodeInto(value, this.#bytes.subarray(this.#at + 4));
    this.u32(written);
    this.#at += written;
  }

  /** Length in 4 bytes, then the bytes. */
  bytes(value: Uint8Array): void {
    this.u32(value.byteLength);
    this.#bytes.set(value, this.#at);
    this.#at += value.byteLength;
  }
}
