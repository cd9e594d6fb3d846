/** A result is reused for at least a second, and for this many times the duration of its computation. */
const reuse = { msMin: 1_000, factor: 20 } as const;
/** After that, and up to this age, callers get the old result at once while a new one is computed. */
const staleMsMax = 60_000;
/** A result that took less than this many milliseconds is never served stale. Callers wait for a new one. */
const slowMs = 100;
const keysMax = 4;

interface Entry<T> {
  last?: { readonly value: T; readonly doneMs: number; readonly tookMs: number };
  running?: Promise<T> | undefined;
}

/** Shares expensive results between callers, so that any number of open pages cost a broker about 5 % of its time for each key. */
export class SharedResults<T> {
  readonly #monotonicNow: () => number;
  /** The least recently used key is first. */
  readonly #entries = new Map<string, Entry<T>>();

  constructor(monotonicNow: () => number) {
    this.#monotonicNow = monotonicNow;
  }

  /** @throws what `compute` throws, unless an earlier result can still be used */
  async get(key: string, compute: () => Promise<T>): Promise<T> {
    const entry = this.#touch(key);
    const { last } = entry;
    const ageMs = this.#monotonicNow() - (last?.doneMs ?? 0);
    if (last !== undefined && ageMs < Math.max(reuse.msMin, reuse.factor * last.tookMs) && ageMs < staleMsMax)
      return last.value;
    entry.running ??= this.#compute(entry, compute);
    if (last === undefined || last.tookMs < slowMs || ageMs >= staleMsMax) return await entry.running;
    // If the computation keeps failing, callers get its error once the old result has expired.
    entry.running.catch(() => {});
    return last.value;
  }

  #compute(entry: Entry<T>, compute: () => Promise<T>): Promise<T> {
    const startMs = this.#monotonicNow();
    const keep = (value: T): T => {
      const doneMs = this.#monotonicNow();
      entry.last = { value, doneMs, tookMs: doneMs - startMs };
      return value;
    };
    return compute()
      .then(keep)
      .finally(() => {
        entry.running = undefined;
      });
  }

  #touch(key: string): Entry<T> {
    const entry = this.#entries.get(key) ?? {};
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    if (this.#entries.size > keysMax) this.#entries.delete(this.#entries.keys().next().value!);
    return entry;
  }
}
