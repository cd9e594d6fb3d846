import { StoreError } from "../errors.ts";

const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Creates the error for an invalid or damaged chunk. */
export function chunkInvalid(reason: string, cause?: unknown): StoreError {
  return new StoreError("STORE_CHUNK_INVALID", reason, cause === undefined ? undefined : { cause });
}

/** A sequential byte reader with bounds checks. */
export class ByteReader {
  readonly bytes: Uint8Array;
  position: number;
  readonly end: number;

  /** Reads the range [`position`, `end`) of `bytes`, without copying it. */
  constructor(bytes: Uint8Array, position = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.position = position;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.position;
  }

  /** @throws {StoreError} STORE_CHUNK_INVALID at the end of the input, like all methods below */
  byte(): number {
    if (this.position >= this.end) throw chunkInvalid("the bytes end too early");
    return this.bytes[this.position++]!;
  }

  word(): number {
    const low = this.byte() | (this.byte() << 8) | (this.byte() << 16);
    return (low | (this.byte() << 24)) >>> 0;
  }

  /** Reads a varint from 0 to 2^53. */
  varint(): number {
    const first = this.byte();
    if (first < 0x80) return first;
    let value = first & 0x7f;
    for (let factor = 128; factor <= 2 ** 49; factor *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) {
        if (value > 2 ** 53) break;
        return value;
      }
    }
    throw chunkInvalid("a number has more than 53 bits");
  }

  /** Reads a zigzag varint from -2^52 to 2^52. */
  signed(): number {
    return unzigzag(this.varint());
  }

  /** Reads a count of items of at least `size` bytes each, and rejects it if the remaining input cannot hold that many. */
  count(size = 1): number {
    const count = this.varint();
    if (count * size > this.remaining) {
      throw chunkInvalid(`a count of ${count} does not fit the ${this.remaining} bytes that are left`);
    }
    return count;
  }

  /** The next bytes; not copied. */
  take(count: number): Uint8Array {
    const start = this.skip(count);
    return this.bytes.subarray(start, start + count);
  }

  /** Skips bytes. @returns the offset of the first one */
  skip(count: number): number {
    if (count > this.remaining)
      throw chunkInvalid(`the chunk ends early: ${count} more bytes are needed, ${this.remaining} are left`);
    this.position += count;
    return this.position - count;
  }

  text(count: number): string {
    try {
      return textDecoder.decode(this.take(count));
    } catch (cause) {
      throw chunkInvalid("a text is not UTF-8", cause);
    }
  }

  /** @throws {StoreError} STORE_CHUNK_INVALID when something is left */
  assertEnd(): void {
    if (this.remaining > 0) throw chunkInvalid(`${this.remaining} bytes follow the end`);
  }
}

/** The inverse of zigzag. */
export function unzigzag(value: number): number {
  const half = Math.floor(value / 2);
  return value === 2 * half ? half : -half - 1;
}
