/** A burst has ended when its total size has grown by less than this share for this long. */
const quiet = { growth: 0.01, ms: 30_000 } as const;

/** Notices when a burst of writes, such as an import, has ended. The journal need not keep its size then. */
export class Burst {
  readonly #bytesMin: number;
  #bytes = 0;
  #grown = { bytes: 0, atMs: 0 };

  /** @param bytesMin - the smallest size that counts as a burst */
  constructor(bytesMin: number) {
    this.#bytesMin = bytesMin;
  }

  add(bytes: number, nowMs: number): void {
    this.#bytes += bytes;
    // The journal has a bounded size, so growth is measured against a bounded amount too.
    const step = quiet.growth * Math.min(this.#grown.bytes, 8 * this.#bytesMin);
    if (this.#bytes - this.#grown.bytes > step) this.#grown = { bytes: this.#bytes, atMs: nowMs };
  }

  /** Returns whether a burst has ended. The next one starts then. */
  takeEnded(nowMs: number): boolean {
    if (this.#bytes < this.#bytesMin || Math.abs(nowMs - this.#grown.atMs) < quiet.ms) return false;
    this.#bytes = 0;
    this.#grown = { bytes: 0, atMs: nowMs };
    return true;
  }
}
