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

/** Copies `length` bytes, and may overwrite seven more behind them. Within one memory, `to` is at least four behind `from`. */
export function copyBytes(source: Memory, from: number, target: Memory, to: number, length: number): void {
  if (
    length > shortBytesMax ||
    from + length + 7 > source.bytes.length ||
    to + length + 7 > target.bytes.length
  ) {
    if (source !== target) target.bytes.set(source.bytes.subarray(from, from + length), to);
    else for (let i = 0; i < length; i++) target.bytes[to + i] = source.bytes[from + i]!;
    return;
  }
  const read = source.view;
  const written = target.view;
  for (let i = 0; i < length; i += 8) {
    written.setInt32(to + i, read.getInt32(from + i, true), true);
    written.setInt32(to + i + 4, read.getInt32(from + i + 4, true), true);
  }
}
