/** A million series set 6 % of the bits. Each generation takes 2 MiB. */
const bits = 2 ** 24;

/** A Bloom filter with one hash function and two generations. It may mistake an unknown hash for a known one, but never the reverse. */
export class RecentHashes {
  #current: Uint8Array | undefined;
  #previous: Uint8Array | undefined;

  add(hash: number): void {
    this.#current ??= new Uint8Array(bits / 8);
    this.#current[byteOf(hash)]! |= maskOf(hash);
  }

  has(hash: number): boolean {
    const index = byteOf(hash);
    return (((this.#current?.[index] ?? 0) | (this.#previous?.[index] ?? 0)) & maskOf(hash)) !== 0;
  }

  /** Forgets the hashes that were not added since the previous call. */
  rotate(): void {
    this.#previous = this.#current;
    this.#current = undefined;
  }
}

function byteOf(hash: number): number {
  return (hash & (bits - 1)) >>> 3;
}

function maskOf(hash: number): number {
  return 1 << (hash & 7);
}
