import type { Worker } from "node:worker_threads";
import type { Divide } from "@mon/promql/internal";
import { LRUCache } from "lru-cache";
import type { StoredSeries } from "../series/host-series-source.ts";
import type { Attempt, QueryCall } from "./running-query.ts";
import { TaskRun } from "./task-run.ts";
import { type Evaluated, readsOnlyLastValues, type Task, type TaskControl, type TaskName } from "./tasks.ts";
import { WorkerPool, type WorkerPoolDeps } from "./worker-pool.ts";

/** How query workers are started. */
export interface QueryWorkers extends Omit<WorkerPoolDeps, "startWorker"> {
  /** Starts a thread that runs a `WorkerServer`. Unless it is for rules, it should lower its priority. */
  readonly startWorker: (role: "queries" | "rules") => Worker;
}

/** This many short tasks at a time need a worker as much as one long task does. */
const shortTasksPerWorker = 4;

/**
 * Decides on which thread a task runs. A short task is fastest on the main thread, so a task starts there, unless it was long the last
 * time or another one is running there. If it turns out to be long, it is repeated in a worker as soon as one is ready. A broker with
 * only small queries thus needs no worker.
 *
 * An instant query without a range stays on the main thread. That thread has the last values, and sending them to a worker would cost it
 * more than evaluating them.
 *
 * A long query is split over the workers that are idle. If that fails, for example because its parts need more memory, it is repeated on
 * one worker, so the limits and errors of a query do not depend on how it was run.
 *
 * Rules have their own worker, because a thread cannot regain its priority. Only long rules use it, since the others are cheaper on the
 * main thread, where they share their reads.
 */
export class TaskDispatcher {
  readonly pools: { readonly queries: WorkerPool; readonly rules: WorkerPool } | undefined;
  /** The expressions whose last evaluation was long. */
  readonly #longQueries = new LRUCache<string, true>({
    max: 4_096,
    maxSize: 1_048_576,
    sizeCalculation: (_, text) => 1 + text.length,
  });
  /** The number of workers that the running queries could use. */
  #demand = 0;
  readonly #onMainThread = new Map<object, QueryCall>();

  constructor(workers: QueryWorkers | undefined) {
    this.pools = workers && {
      queries: new WorkerPool({ ...workers, startWorker: () => workers.startWorker("queries") }),
      rules: new WorkerPool({ ...workers, startWorker: () => workers.startWorker("rules") }),
    };
  }

  /** Whether the last evaluation of an expression was long. */
  wasLong(text: string): boolean {
    return this.#longQueries.has(text);
  }

  async run<Name extends TaskName>(
    attempt: Attempt,
    task: Task<Name>,
    stored: StoredSeries,
    samplesMax: number,
    divideFor?: (control: TaskControl) => Divide,
  ): Promise<Evaluated<Name>> {
    const { call } = attempt.query;
    const { isRule = false, text } = call;
    const pool = readsOnlyLastValues(task) ? undefined : this.pools?.[isRule ? "rules" : "queries"];
    const needWorkers = this.#demandOf(pool, isRule);
    const run = new TaskRun({
      attempt,
      task,
      stored,
      samplesMax,
      divideFor,
      pool,
      needWorkers,
      onLong: () => {
        attempt.onLong();
        this.#longQueries.set(text, true);
      },
      onMainThread: this.#onMainThread,
    });
    void needWorkers(1 / shortTasksPerWorker);
    try {
      if (this.wasLong(text)) await run.expectLong();
      const result = await run.run(this.wasLong(text) || (!isRule && this.#isMainThreadTaken(call)));
      if (!run.isLong) this.#longQueries.delete(text);
      return result;
    } finally {
      void needWorkers(0);
    }
  }

  /**
   * A query that waits for its parts leaves the main thread free for them. Its parts also share that thread, as its terms do on a
   * standalone broker, because a short part costs twice as much in a worker.
   */
  #isMainThreadTaken({ partOf }: QueryCall): boolean {
    if (partOf === undefined) return this.#onMainThread.size > 0;
    return [...this.#onMainThread.values()].some(
      (other) => other.partOf !== undefined && other.partOf !== partOf,
    );
  }

  /** Returns the function by which a task says how many workers it could use. The demands of queries add up, and rules share a worker. */
  #demandOf(pool: WorkerPool | undefined, isRule: boolean): (workers: number) => Promise<void> {
    let own = 0;
    return async (workers) => {
      if (!isRule) this.#demand += workers - own;
      own = workers;
      await pool?.demand(Math.floor(isRule ? workers : this.#demand));
    };
  }
}
