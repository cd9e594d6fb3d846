import CRC32 from "crc-32";

/**
 * Returns the CRC-32 of `key`, as in zlib and gzip. O(length).
 *
 * A string is hashed as its UTF-8 bytes. A lone surrogate counts as U+FFFD, which is what `TextEncoder` writes, so a
 * string and its encoded bytes always agree.
 *
 * @param key - a string or bytes
 * @param previous - the CRC of the preceding data, to continue a running checksum
 * @returns an unsigned 32-bit integer
 * @throws {TypeError} for anything but a string or a `Uint8Array`
 * @example
 * crc32("123456789"); // 0xcbf43926
 * crc32("6789", crc32("12345")); // the same
 */
export function crc32(key: string | Uint8Array, previous = 0): number {
  return signedCrc32(key, previous) >>> 0;
}

/**
 * Returns {@link crc32} as a signed integer. V8 passes signed 32-bit integers unboxed, but allocates an unsigned value of
 * 2^31 or more on the heap unless it inlines the call.
 */
export function signedCrc32(key: string | Uint8Array, previous = 0): number {
  // crc-32 would combine a lone surrogate with the character after it.
  if (typeof key === "string") return CRC32.str(key.toWellFormed(), previous);
  if (key instanceof Uint8Array) return CRC32.buf(key, previous);
  throw new TypeError(`expected a string or bytes, got ${typeof key}`);
}
