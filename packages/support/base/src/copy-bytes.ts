/** Up to this length, copying word by word is faster than calling `set`. */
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

/** Copies `length` bytes, and may overwrite up to seven more bytes in the target. */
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

/** Copies `length` bytes, rounded up to a multiple of eight. Both views must be long enough for that. */
export function copyWords(read: DataView, from: number, written: DataView, to: number, length: number): void {
  for (let i = 0; i < length; i += 8) written.setBigInt64(to + i, read.getBigInt64(from + i, true), true);
}
