/** Minimum time between two log lines with the same key. */
const quietMs = 60_000;

/** Maximum number of keys to remember. Above it, the key that was logged longest ago is evicted. */
const keysMax = 200;

/** Limits each kind of log line to one a minute, so that a repeating error does not fill the disk. */
export class LogLimiter {
  readonly #lastMs = new Map<string, number>();

  /** Returns whether a line with this key may be logged now, and if so records it. */
  allows(key: string, nowMs: number): boolean {
    const lastMs = this.#lastMs.get(key);
    if (lastMs !== undefined && nowMs - lastMs < quietMs) return false;
    this.#lastMs.delete(key);
    this.#lastMs.set(key, nowMs);
    if (this.#lastMs.size > keysMax) {
      const [oldest] = this.#lastMs.keys();
      this.#lastMs.delete(oldest ?? key);
    }
    return true;
  }
}
