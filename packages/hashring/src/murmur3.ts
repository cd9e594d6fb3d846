const encoder = new TextEncoder();

/**
 * Returns the MurmurHash3 (x86, 32 bits) of a key as a signed integer. A string is hashed as its UTF-8 bytes.
 *
 * @throws {TypeError} for anything but a string or a `Uint8Array`
 */
export function signedMurmur3(key: string | Uint8Array, seed: number): number {
  if (typeof key === "string") return ofString(key, seed);
  if (key instanceof Uint8Array) return ofBytes(key, seed);
  throw new TypeError(`expected a string or bytes, got ${typeof key}`);
}

/** Reads ASCII in place, because encoding a key takes longer than hashing it. */
function ofString(key: string, seed: number): number {
  const { length } = key;
  let state = seed;
  let units = 0;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const a = key.charCodeAt(at);
    const b = key.charCodeAt(at + 1);
    const c = key.charCodeAt(at + 2);
    const d = key.charCodeAt(at + 3);
    units |= a | b | c | d;
    state = absorb(state, a | (b << 8) | (c << 16) | (d << 24));
  }
  let tail = 0;
  for (let shift = 0; at < length; at++, shift += 8) {
    const unit = key.charCodeAt(at);
    units |= unit;
    tail |= unit << shift;
  }
  return units < 0x80 ? signedFmix32(state ^ scramble(tail) ^ length) : ofBytes(encoder.encode(key), seed);
}

function ofBytes(key: Uint8Array, seed: number): number {
  const { length } = key;
  let state = seed;
  let at = 0;
  for (; at + 4 <= length; at += 4)
    state = absorb(state, key[at]! | (key[at + 1]! << 8) | (key[at + 2]! << 16) | (key[at + 3]! << 24));
  let tail = 0;
  for (let shift = 0; at < length; at++, shift += 8) tail |= key[at]! << shift;
  return signedFmix32(state ^ scramble(tail) ^ length);
}

function scramble(word: number): number {
  const product = Math.imul(word, 0xcc9e2d51);
  return Math.imul((product << 15) | (product >>> 17), 0x1b873593);
}

function absorb(state: number, word: number): number {
  const mixed = state ^ scramble(word);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + (0xe6546b64 | 0)) | 0;
}

/**
 * The 32-bit finaliser of MurmurHash3: a bijection in which every input bit affects every output bit.
 *
 * @returns an unsigned 32-bit integer
 */
export function fmix32(value: number): number {
  return signedFmix32(value) >>> 0;
}

/** Returns {@link fmix32} as a signed integer. */
export function signedFmix32(value: number): number {
  let mixed = value ^ (value >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
