import type { ByteWriter } from "../bytes/byte-writer.ts";
import { chunkInvalid } from "./byte-reader.ts";

/** How many bits an integer from 0 to 2^53 has. */
export function bitLength(value: number): number {
  if (value < 0x1_0000_0000) return 32 - Math.clz32(value);
  return 64 - Math.clz32(value / 0x1_0000_0000);
}

/** The writer may overwrite this many bytes after its output. */
export const spareBytes = 3;

/** Writes bits into bytes, the lowest first. The caller reserves the room, and {@link spareBytes} behind it. */
export class BitWriter {
  #bytes: Uint8Array = new Uint8Array(0);
  #position = 0;
  #held = 0;
  #heldCount = 0;

  /** Begins at the end of `out`, where room for all that will be written is reserved. */
  begin(out: ByteWriter): void {
    this.#bytes = out.bytes;
    this.#position = out.length;
    this.#held = 0;
    this.#heldCount = 0;
  }

  /** Writes a value that fits in `count` bits, where `count` is at most 24. */
  put(value: number, count: number): void {
    const held = this.#held | (value << this.#heldCount);
    const heldCount = this.#heldCount + count;
    const bytes = this.#bytes;
    const position = this.#position;
    // Writing all three bytes is cheaper than checking how many are complete.
    bytes[position] = held;
    bytes[position + 1] = held >>> 8;
    bytes[position + 2] = held >>> 16;
    this.#position = position + (heldCount >>> 3);
    this.#held = held >>> (heldCount & 24);
    this.#heldCount = heldCount & 7;
  }

  /** As {@link put}, for up to 53 bits. */
  putLong(value: number, count: number): void {
    let rest = value;
    let left = count;
    while (left > 24) {
      const high = Math.floor(rest / 0x100_0000);
      this.put(rest - high * 0x100_0000, 24);
      rest = high;
      left -= 24;
    }
    this.put(rest, left);
  }

  /** As {@link put}, for up to 32 bits of a 32-bit integer. */
  putWord(value: number, count: number): void {
    if (count <= 16) this.put(value, count);
    else {
      this.put(value & 0xffff, 16);
      this.put(value >>> 16, count - 16);
    }
  }

  /** Pads the last byte with zeros and updates the length of `out`. */
  end(out: ByteWriter): void {
    if (this.#heldCount > 0) this.#bytes[this.#position++] = this.#held;
    out.length = this.#position;
  }
}

/** Padding after the input, which a reader may touch before it notices the end. It is larger than any single number. */
const padding = 32;
/** A scratch buffer above this size is replaced when the next reader is created. */
const keptBytesMax = 1024 * 1024;

let scratch = new Uint8Array(4_096);
let scratchView = new DataView(scratch.buffer);

/**
 * Reads what {@link BitWriter} wrote. Hot loops copy {@link view} and {@link position} into local variables. The input is
 * padded with arbitrary bytes, so they need to check for the end only after each number.
 */
export class BitReader {
  readonly view: DataView;
  /** In bits. */
  position = 0;
  /** In bits. */
  readonly length: number;

  /** Copies `bytes` into a shared scratch buffer, so only one reader can be in use at a time. */
  constructor(bytes: Uint8Array) {
    const needed = bytes.length + padding;
    if (needed > scratch.length || scratch.length > keptBytesMax) {
      scratch = new Uint8Array(Math.max(4_096, 2 ** Math.ceil(Math.log2(needed))));
      scratchView = new DataView(scratch.buffer);
    }
    scratch.set(bytes);
    this.view = scratchView;
    this.length = 8 * bytes.length;
  }

  /** Reads up to 24 bits. */
  take(count: number): number {
    const window = this.view.getUint32(this.position >>> 3, true) >>> (this.position & 7);
    this.position += count;
    if (this.position > this.length) throw pastEnd();
    return window & ((1 << count) - 1);
  }

  /** Reads up to 53 bits. */
  takeLong(count: number): number {
    if (count <= 24) return this.take(count);
    const low = this.take(24);
    if (count <= 48) return low + this.take(count - 24) * 0x100_0000;
    const middle = this.take(24);
    return low + (middle + this.take(count - 48) * 0x100_0000) * 0x100_0000;
  }

  /** Reads up to 32 bits as an unsigned integer. */
  takeWord(count: number): number {
    if (count <= 16) return this.take(count);
    const low = this.take(16);
    return (low | (this.take(count - 16) << 16)) >>> 0;
  }

  /** @throws {StoreError} STORE_CHUNK_INVALID unless all that is left is fewer than eight zeros */
  assertEnd(): void {
    const left = this.length - this.position;
    if (left < 0 || left >= 8 || this.take(left) !== 0) throw chunkInvalid("bits follow the end");
  }
}

/** Creates the error for a truncated bit stream. */
export function pastEnd(): Error {
  return chunkInvalid("the bits end too early");
}
