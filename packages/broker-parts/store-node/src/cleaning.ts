import type { CleanResult, RedisStore } from "@mon/redis-store";
import type { Logger } from "@mon/runtime";

/** What cleaning from time to time needs. */
export interface CleaningDeps {
  /** The store; undefined while it is not open. */
  readonly store: () => Pick<RedisStore, "clean" | "health"> | undefined;
  /** Until {@link Cleaning.setInterval}. */
  readonly intervalMs: number;
  /** Whether it is this broker's to do: of those that share a store one is enough. */
  readonly isMine: () => boolean;
  readonly now: () => number;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** What cleanings by themselves have done since the start. */
export interface CleaningCounters {
  runs: number;
  failures: number;
  keysRemoved: number;
  expiriesSet: number;
  blocksRemoved: number;
  seriesRemoved: number;
  hostsRemoved: number;
  hostsFound: number;
  /** When the last one that succeeded ended, in milliseconds since the epoch; 0 when none did. */
  endedAtMs: number;
  /** How long that one took. */
  tookMs: number;
}

/** Has a store in Redis cleaned from time to time, and says what that did. */
export class Cleaning {
  readonly counters: CleaningCounters = {
    runs: 0,
    failures: 0,
    keysRemoved: 0,
    expiriesSet: 0,
    blocksRemoved: 0,
    seriesRemoved: 0,
    hostsRemoved: 0,
    hostsFound: 0,
    endedAtMs: 0,
    tookMs: 0,
  };
  readonly #deps: CleaningDeps;
  readonly #stopped = new AbortController();
  #intervalMs: number;
  /** Set while the next one is waited for. */
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(deps: CleaningDeps) {
    this.#deps = deps;
    this.#intervalMs = deps.intervalMs;
  }

  start(): void {
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#running = this.#running.then(async () => {
        await this.#run(false);
        if (!this.#stopped.signal.aborted) this.start();
      });
    }, this.#intervalMs).unref();
  }

  /** Cleans once more, after any cleaning that is under way. @param isForced - also when it is another broker's to do */
  runNow(isForced: boolean): void {
    this.#running = this.#running.then(() => this.#run(isForced));
  }

  /** Uses another interval, counted from now. */
  setInterval(intervalMs: number): void {
    if (intervalMs === this.#intervalMs) return;
    this.#intervalMs = intervalMs;
    if (this.#timer === undefined || this.#stopped.signal.aborted) return;
    clearTimeout(this.#timer);
    this.start();
  }

  /** Ends one that is under way, and begins no more. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    clearTimeout(this.#timer);
    await this.#running;
  }

  async #run(isForced: boolean): Promise<void> {
    const { store: current, isMine, now, logger } = this.#deps;
    const { signal } = this.#stopped;
    const store = current();
    if (store === undefined || signal.aborted || !(isForced || isMine())) return;
    const beganMs = performance.now();
    try {
      const result = await store.clean({ signal });
      const tookMs = Math.round(performance.now() - beganMs);
      this.#count(result, tookMs, now());
      const servers = (await store.health()).map(({ name, usedBytes, fragmentation }) => {
        return { name, usedBytes, fragmentation };
      });
      logger.info({ ...result, tookMs, servers }, "cleaned the store");
    } catch (error) {
      if (signal.aborted) return;
      // The next one tries again; until then more is kept than needed.
      this.counters.failures++;
      logger.warn({ err: error }, "could not clean the store");
    }
  }

  #count(result: CleanResult, tookMs: number, nowMs: number): void {
    const { counters } = this;
    counters.runs++;
    counters.keysRemoved += result.keysRemoved;
    counters.expiriesSet += result.expiriesSet;
    counters.blocksRemoved += result.blocksRemoved;
    counters.seriesRemoved += result.seriesRemoved;
    counters.hostsRemoved += result.hostsRemoved;
    counters.hostsFound += result.hostsFound;
    counters.endedAtMs = nowMs;
    counters.tookMs = tookMs;
  }
}
