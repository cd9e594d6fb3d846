/** Statistics of a cache. */
export interface CacheUse {
  readonly lookups: number;
  readonly hits: number;
  /** The estimated size of all entries. */
  readonly bytes: number;
}

/** A cache that evicts the least recently used entries above a byte limit. */
export class LruCache<Value> {
  readonly #bytesMax: number;
  readonly #entries = new Map<string, { readonly value: Value; readonly bytes: number }>();
  readonly #use = { lookups: 0, hits: 0, bytes: 0 };

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get use(): CacheUse {
    return { ...this.#use };
  }

  get(key: string): Value | undefined {
    this.#use.lookups++;
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#use.hits++;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.value;
  }

  /** Adds or replaces an entry, unless it is larger than the cache. */
  set(key: string, value: Value, bytes: number): void {
    this.#use.bytes -= this.#entries.get(key)?.bytes ?? 0;
    this.#entries.delete(key);
    if (bytes > this.#bytesMax) return;
    this.#entries.set(key, { value, bytes });
    this.#use.bytes += bytes;
    if (this.#use.bytes <= this.#bytesMax) return;
    for (const [oldest, entry] of this.#entries) {
      this.#entries.delete(oldest);
      this.#use.bytes -= entry.bytes;
      if (this.#use.bytes <= this.#bytesMax) break;
    }
  }
}
