/** Minimum time between two log lines with the same key. */
const quietMs = 60_000;

/** Limits each kind of log line to one a minute, so that a repeating error does not fill the disk. */
export class LogLimiter {
  readonly #lastMs = new Map<string, number>();
  readonly #keysMax: number;

  /** @param keysMax - the number of keys to remember. Above it, the key that was logged longest ago is evicted. */
  constructor(keysMax = 200) {
    this.#keysMax = keysMax;
  }

  /** Returns whether a line with this key may be logged now, and if so records it. */
  allows(key: string, nowMs: number): boolean {
    const lastMs = this.#lastMs.get(key);
    if (lastMs !== undefined && nowMs - lastMs < quietMs) return false;
    this.#lastMs.delete(key);
    this.#lastMs.set(key, nowMs);
    if (this.#lastMs.size > this.#keysMax) {
      const [oldest] = this.#lastMs.keys();
      this.#lastMs.delete(oldest ?? key);
    }
    return true;
  }
}
