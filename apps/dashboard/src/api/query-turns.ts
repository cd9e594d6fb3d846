/** Lets a limited number of queries run at a time. The others wait in order. */
export class QueryTurns {
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(runningMax: number) {
    this.#free = runningMax;
  }

  /** @throws the reason of `signal`, if that is aborted before the query's turn */
  async run<Result>(query: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
    if (this.#free > 0) this.#free--;
    else await this.#turn(signal);
    try {
      return await query();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free++;
      else next();
    }
  }

  #turn(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        this.#waiting.delete(begin);
        signal.removeEventListener("abort", giveUp);
        resolve();
      };
      const giveUp = (): void => {
        this.#waiting.delete(begin);
        reject(signal.reason);
      };
      this.#waiting.add(begin);
      signal.addEventListener("abort", giveUp, { once: true });
    });
  }
}

/** A browser opens six connections of HTTP/1.1. If slow queries took all of them, the broker would seem not to respond. */
export function queryTurnsOfPage(): QueryTurns {
  const [page] = performance.getEntriesByType("navigation");
  const isMultiplexed =
    page === undefined || !String(Reflect.get(page, "nextHopProtocol")).startsWith("http/1");
  return new QueryTurns(isMultiplexed ? Number.POSITIVE_INFINITY : 4);
}
