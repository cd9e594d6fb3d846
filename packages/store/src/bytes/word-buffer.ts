/**
 * A buffer into which bytes are copied so that they can be compared four at a time, whatever their alignment was. It grows to
 * the longest input and keeps that size.
 */
export class WordBuffer {
  /** The bytes as 32-bit words in native byte order. The content beyond `length` is unspecified. */
  words: Int32Array = new Int32Array(256);
  /** Bytes in use. */
  length = 0;
  /** The same memory. */
  bytes: Uint8Array = new Uint8Array(this.words.buffer);

  /** Replaces the content by a copy of some bytes. */
  put(bytes: Uint8Array): void {
    if (bytes.length > this.bytes.length) {
      this.words = new Int32Array(2 ** Math.ceil(Math.log2(bytes.length / 4)));
      this.bytes = new Uint8Array(this.words.buffer);
    }
    this.bytes.set(bytes);
    this.length = bytes.length;
  }
}
