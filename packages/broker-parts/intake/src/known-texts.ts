/** A cache whose keys are byte ranges, so that a lookup does not have to decode a string. */
export class KnownTexts<T extends { readonly text: Uint8Array }> {
  readonly #capacity: number;
  readonly #byHash = new Map<number, T>();

  /** @param capacity - the maximum number of entries; adding another clears the cache */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Returns the entry whose key equals `bytes[start, end)`. O(end − start). */
  find(bytes: Uint8Array, start: number, end: number): T | undefined {
    const known = this.#byHash.get(hashOfText(bytes, start, end));
    return known !== undefined && isSame(known.text, bytes, start, end) ? known : undefined;
  }

  /** Adds an entry. It replaces one with the same hash. */
  add(known: T): T {
    if (this.#byHash.size >= this.#capacity) this.#byHash.clear();
    this.#byHash.set(hashOfText(known.text, 0, known.text.length), known);
    return known;
  }
}

/** FNV-1a, which for the id of a host equals its `hostHash`. */
export function hashOfText(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return hash;
}

function isSame(text: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let i = 0; i < text.length; i++) if (text[i] !== bytes[start + i]) return false;
  return true;
}
