/** Runs up to this length are copied word by word, which is faster for them than a call of `set`. */
const shortBytesMax = 192;

/** Bytes, and a view of the same memory. */
export class Memory {
  readonly bytes: Uint8Array;
  readonly view: DataView;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }
}

/** Copies `length` bytes to another memory, and may overwrite seven more behind them. */
export function copyBytes(source: Memory, from: number, target: Memory, to: number, length: number): void {
  if (
    length > shortBytesMax ||
    from + length + 7 > source.bytes.length ||
    to + length + 7 > target.bytes.length
  ) {
    target.bytes.set(source.bytes.subarray(from, from + length), to);
    return;
  }
  copyWords(source.view, from, target.view, to, length);
}

/** Copies `length` bytes and up to seven more, for which both memories have room. */
export function copyWords(read: DataView, from: number, written: DataView, to: number, length: number): void {
  for (let i = 0; i < length; i += 8) written.setBigInt64(to + i, read.getBigInt64(from + i, true), true);
}
