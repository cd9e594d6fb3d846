import { StoreError } from "../errors.ts";

const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The error that says that bytes are no chunk, or no longer. */
export function chunkInvalid(reason: string, cause?: unknown): StoreError {
  return new StoreError("STORE_CHUNK_INVALID", reason, cause === undefined ? undefined : { cause });
}

/** Reads bytes from front to back and never beyond their end. */
export class ByteReader {
  readonly bytes: Uint8Array;
  position: number;
  readonly end: number;

  /** @param bytes - not copied; of which those from `position` to before `end` are read */
  constructor(bytes: Uint8Array, position = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.position = position;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.position;
  }

  /** @throws {StoreError} STORE_CHUNK_INVALID at the end, as all that follow */
  byte(): number {
    if (this.position >= this.end) throw chunkInvalid("the bytes end too early");
    return this.bytes[this.position++]!;
  }

  word(): number {
    const low = this.byte() | (this.byte() << 8) | (this.byte() << 16);
    return (low | (this.byte() << 24)) >>> 0;
  }

  /** A whole number from 0 to 2^53. */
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

  /** A whole number from -2^52 to 2^52. */
  signed(): number {
    return unzigzag(this.varint());
  }

  /** A number of things of which each takes at least `size` bytes of what is left, so that a loop over them ends. */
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

  /** Passes over bytes. @returns where they begin */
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
