/** The key spaces: the first byte of a key gives the kind of record. docs/formats/leveldb.md lists the keys; only a shared store has `w` and `z`. */
export const space = {
  catalogue: 0x63, // c
  damage: 0x64, // d
  segment: 0x67, // g
  described: 0x68, // h
  journalDamage: 0x6a, // j
  chunk: 0x6b, // k
  latest: 0x6c, // l
  metadata: 0x6d, // m
  position: 0x70, // p
  unpacked: 0x71, // q
  trimmed: 0x72, // r
  sequence: 0x73, // s
  removal: 0x74, // t
  version: 0x76, // v
  journal: 0x77, // w
  deletes: 0x78, // x
  replaced: 0x7a, // z
} as const;

/** The timestamps that a JavaScript `Date` can hold, in milliseconds to either side of the epoch. */
export const maxInstantMs = 8_640_000_000_000_000;

const textDecoder = new TextDecoder();

/** Writes an integer between ±2^53 as eight bytes that sort in numeric order. */
export function putInteger(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, integerHigh(value));
  view.setUint32(offset + 4, value >>> 0);
}

/** The upper half of an integer as {@link putInteger} writes it, sign bit flipped. */
function integerHigh(value: number): number {
  return (Math.floor(value / 0x1_0000_0000) ^ 0x8000_0000) >>> 0;
}

/** Reads what {@link putInteger} wrote. */
export function getInteger(view: DataView, offset: number): number {
  return (view.getUint32(offset) ^ 0x8000_0000) * 0x1_0000_0000 + view.getUint32(offset + 4);
}

/** Returns a DataView of the same bytes. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The only key of a space that has one record. */
export function singleKey(first: number): Uint8Array {
  return Uint8Array.of(first);
}

/** Returns a key that consists of a key space and a number. Such keys sort numerically. */
export function numberKey(first: number, value: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = first;
  putInteger(viewOf(key), 1, value);
  return key;
}

/** Returns the number in a {@link numberKey}; undefined for a key of another length. */
export function numberOfKey(key: Uint8Array): number | undefined {
  return key.length === 9 ? getInteger(viewOf(key), 1) : undefined;
}

/** A key made of a host's id and, after a zero byte, a text. */
export function hostKey(first: number, hostId: string, text?: string): Uint8Array {
  return Buffer.from(String.fromCharCode(first) + (text === undefined ? hostId : `${hostId}\0${text}`));
}

/** The host's id of a {@link hostKey}. */
export function hostOfKey(key: Uint8Array): string {
  const end = key.indexOf(0, 1);
  return textDecoder.decode(key.subarray(1, end === -1 ? key.length : end));
}

/** Where a space ends: the least key after all of its keys. */
export function endOfSpace(first: number): Uint8Array {
  return Uint8Array.of(first + 1);
}

/** Whether two runs of bytes are the same. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}
