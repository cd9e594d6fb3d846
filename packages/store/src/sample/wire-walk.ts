/**
 * Returns the end of the length-delimited field at `start`, or `bytes.length + 1` if it is truncated or its length is not
 * minimal.
 */
export function fieldEnd(bytes: Uint8Array, start: number): number {
  const beyond = bytes.length + 1;
  let position = start + 1;
  let size = bytes[position++]!;
  if (size >= 0x80) {
    size &= 0x7f;
    for (let shift = 7; ; shift += 7) {
      const byte = bytes[position++];
      if (byte === undefined || byte === 0 || shift > 21) return beyond;
      size |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
  }
  const end = position + size;
  return end <= bytes.length ? end : beyond;
}

/** Where the varint at `start` ends. */
export function varintEnd(bytes: Uint8Array, start: number): number {
  let position = start;
  while (position < bytes.length && bytes[position]! >= 0x80) position++;
  return position + 1;
}

/** Whether eight bytes are the double +0, which canonical bytes leave out. */
export function isZero(bytes: Uint8Array, start: number): boolean {
  for (let i = start; i < start + 8; i++) if (bytes[i] !== 0) return false;
  return true;
}

/** Whether two runs of bytes are the same. Compares words, which is faster for short runs than any call into Node. */
export function isSameBytes(
  a: DataView,
  aStart: number,
  b: DataView,
  bStart: number,
  length: number,
): boolean {
  if (length < 4) {
    for (let i = 0; i < length; i++) if (a.getUint8(aStart + i) !== b.getUint8(bStart + i)) return false;
    return true;
  }
  if (length < 8) {
    const isSameEnd = a.getInt32(aStart + length - 4, true) === b.getInt32(bStart + length - 4, true);
    return isSameEnd && a.getInt32(aStart, true) === b.getInt32(bStart, true);
  }
  // V8's optimized code keeps these 64-bit values in registers, and allocates no `bigint`.
  const last = length - 8;
  for (let i = 0; i < last; i += 8)
    if (a.getBigInt64(aStart + i, true) !== b.getBigInt64(bStart + i, true)) return false;
  return a.getBigInt64(aStart + last, true) === b.getBigInt64(bStart + last, true);
}

/** Returns the length of the common prefix of two ranges in one buffer, up to `lengthMax`. */
export function commonPrefixLength(view: DataView, a: number, b: number, lengthMax: number): number {
  const last = lengthMax - 8;
  let length = 0;
  while (length < last && view.getBigInt64(a + length, true) === view.getBigInt64(b + length, true))
    length += 8;
  if (length >= last && last >= 0 && view.getBigInt64(a + last, true) === view.getBigInt64(b + last, true))
    return lengthMax;
  for (; length + 4 <= lengthMax; length += 4) {
    const difference = view.getInt32(a + length) ^ view.getInt32(b + length);
    if (difference !== 0) return length + (Math.clz32(difference) >> 3);
  }
  while (length < lengthMax && view.getUint8(a + length) === view.getUint8(b + length)) length++;
  return length;
}
