import type { Worker } from "node:worker_threads";
import type { Clock, Timer } from "@mon/base/internal";
import { QueryThread } from "./query-thread.ts";

export interface WorkerPoolDeps {
  readonly startWorker: () => Worker;
  /** The current limit on the number of workers. */
  readonly sizeMax: () => number;
  readonly clock: Clock;
  readonly onFailure: (error: Error) => void;
}

/** A worker ends when it has not been needed for this long. It takes 30 to 50 MiB, but a new one has to compile its code again. */
const idleMsMax = 360_000;
/** After a worker has died, no other is started for this long. Queries run on the main thread meanwhile. */
const restartDelayMs = 5_000;

/** Starts worker threads on demand, and ends those that are not needed. */
export class WorkerPool {
  readonly #deps: WorkerPoolDeps;
  /** The threads, oldest first, each with the timer that retires it. */
  readonly #threads = new Map<QueryThread, Timer | undefined>();
  #isPaused = false;

  constructor(deps: WorkerPoolDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#threads.size;
  }

  /** Returns the ready worker with the fewest tasks. Among equals it prefers the oldest, whose caches are warm. */
  pick(): QueryThread | undefined {
    const threads = [...this.#threads.keys()];
    for (const excess of threads.splice(this.#deps.sizeMax())) this.#retire(excess);
    return threads.filter(({ isReady }) => isReady).sort((a, b) => a.load - b.load)[0];
  }

  /** Returns the ready workers that have no task, oldest first. A repeated query thus finds its parts in their caches. */
  idle(): QueryThread[] {
    return [...this.#threads.keys()].filter(({ isReady, load }) => isReady && load === 0);
  }

  /** Starts or keeps this many workers, within the limit. It resolves when they are ready or have failed. */
  async demand(count: number): Promise<void> {
    const { clock, sizeMax } = this.#deps;
    while (this.size < Math.min(count, sizeMax()) && !this.#isPaused) this.#start();
    const needed = [...this.#threads.keys()].slice(0, count);
    for (const thread of needed) {
      this.#threads.get(thread)?.cancel();
      this.#threads.set(
        thread,
        clock.setTimeout(() => this.#retire(thread), idleMsMax),
      );
    }
    await Promise.all(needed.map(({ started }) => started));
  }

  #start(): void {
    try {
      const thread = new QueryThread(this.#deps.startWorker(), (error) => {
        this.#retire(thread);
        this.#pause(error);
      });
      this.#threads.set(thread, undefined);
    } catch (cause) {
      this.#pause(new Error("cannot start a query worker", { cause }));
    }
  }

  #pause(error: Error): void {
    this.#deps.onFailure(error);
    this.#isPaused = true;
    this.#deps.clock.setTimeout(() => {
      this.#isPaused = false;
    }, restartDelayMs);
  }

  #retire(thread: QueryThread): void {
    this.#threads.get(thread)?.cancel();
    this.#threads.delete(thread);
    thread.retire();
  }
}
