import type { RedisStore } from "@mon/redis-store";
import type { CleanResult } from "@mon/redis-store/internal";
import type { Logger } from "@mon/runtime";

/** The dependencies of {@link Cleaning}. */
export interface CleaningDeps {
  /** The store; undefined while it is not open. */
  readonly store: () => Pick<RedisStore, "clean" | "health"> | undefined;
  /** The initial interval, which {@link Cleaning.setInterval} changes. */
  readonly intervalMs: number;
  /** Whether this broker is responsible for cleaning. Only one of the brokers that share a store needs to do it. */
  readonly isMine: () => boolean;
  readonly now: () => number;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** Totals of the background cleanings since the broker started. */
export interface CleaningCounters {
  runs: number;
  failures: number;
  keysRemoved: number;
  expiriesSet: number;
  blocksRemoved: number;
  seriesRemoved: number;
  hostsRemoved: number;
  hostsFound: number;
  /** When the last successful cleaning ended, in milliseconds since the Unix epoch, or 0 if there was none. */
  endedAtMs: number;
  /** How long the last successful cleaning took. */
  tookMs: number;
}

/** Cleans a Redis store periodically, and logs and counts the results. */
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
  /** The timer for the next cleaning. It is undefined while a scheduled one runs. */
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

  /** Queues an extra cleaning after any that is running. @param isForced - cleans even if another broker is responsible */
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

  /** Aborts a running cleaning, and schedules no more. */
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
      // The next cleaning retries. Until then, expired data stays in the store.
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
