/** Bounds what its users keep in memory. Above the limit, it tells them to evict what they added first. */
export class FifoCache {
  readonly bytesMax: number;
  readonly #entries = new Set<{ readonly bytes: number; readonly evict: () => void }>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Counts an item that the caller has just cached. */
  add(bytes: number, evict: () => void): void {
    this.#entries.add({ bytes, evict });
    this.#bytes += bytes;
    for (const oldest of this.#entries) {
      if (this.#bytes <= this.bytesMax) return;
      this.#entries.delete(oldest);
      this.#bytes -= oldest.bytes;
      oldest.evict();
    }
  }
}
