/** Writes an unsigned varint. @returns where it ends */
export function putVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
  let position = at;
  // Shifts are faster than division, but work only on 32 bits.
  for (; rest >= 2 ** 31; rest = Math.floor(rest / 0x80)) bytes[position++] = (rest % 0x80) | 0x80;
  for (; rest >= 0x80; rest >>>= 7) bytes[position++] = (rest & 0x7f) | 0x80;
  bytes[position++] = rest;
  return position;
}

export function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size++;
  return size;
}

/** Encodes a length-delimited field: the tag, the length, and the parts. */
export function block(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = Buffer.allocUnsafe(varintSize(tag) + varintSize(length));
  putVarint(head, putVarint(head, 0, tag), length);
  return Buffer.concat([head, ...parts]);
}

/** Encodes a varint field with its tag. */
export function number(tag: number, value: number): Buffer {
  const bytes = Buffer.allocUnsafe(1 + varintSize(value));
  bytes[0] = tag;
  putVarint(bytes, 1, value);
  return bytes;
}
