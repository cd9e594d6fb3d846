import type { Worker } from "node:worker_threads";
import { registerQuery } from "@mon/base/internal";
import type { Divide } from "@mon/promql/internal";
import { LRUCache } from "lru-cache";
import type { StoredSeries } from "../series/host-series-source.ts";
import { childOf, moved } from "./abort.ts";
import type { QueryThread } from "./query-thread.ts";
import type { Attempt } from "./running-query.ts";
import { hasSnapshots, runSplit } from "./split-task.ts";
import type { TaskControl } from "./tasks.ts";
import {
  type Evaluated,
  readsOnlyLastValues,
  runTask,
  type Task,
  type TaskName,
  workersFor,
} from "./tasks.ts";
import { WorkerPool, type WorkerPoolDeps } from "./worker-pool.ts";

/** How query workers are started. */
export interface QueryWorkers extends Omit<WorkerPoolDeps, "startWorker"> {
  /** Starts a thread that runs a `TaskServer`. Unless it is for rules, it should lower its priority. */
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
  readonly #onMainThread = { queries: 0, parts: 0 };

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
    const { query } = attempt;
    const { isRule = false, isPart = false, text } = query.call;
    const pool = readsOnlyLastValues(task) ? undefined : this.pools?.[isRule ? "rules" : "queries"];
    let share = 0;
    const need = async (workers: number): Promise<void> => {
      if (!isRule) this.#demand += workers - share;
      share = workers;
      await pool?.demand(Math.floor(isRule ? workers : this.#demand));
    };
    let isRunning = true;
    let current: AbortController;
    let isLong = false;
    /** The number of workers that the task could use if it is long. */
    let parts: number | undefined;
    const countParts = async (): Promise<number> => {
      const wanted = isRule || pool === undefined ? 1 : workersFor(task);
      return wanted > 1 && (await hasSnapshots(stored)) ? wanted : 1;
    };
    const onLong = async (): Promise<void> => {
      if (!isRunning) return;
      isLong = true;
      attempt.onLong();
      this.#longQueries.set(text, true);
      parts ??= await countParts();
      if (isRunning) await need(parts);
      if (isRunning && !query.isInWorker && pool?.pick() !== undefined) current.abort(moved);
    };
    const runOn = async (thread: QueryThread | undefined): Promise<Evaluated<Name>> => {
      current = childOf(attempt.signal);
      query.isInWorker = thread !== undefined;
      const limits = { signal: current.signal, meter: query.newMeter(), samplesMax };
      const control = { ...limits, onLong, divide: divideFor?.(limits) };
      registerQuery(control.signal, { isRule, onLong });
      const idle = thread === undefined ? [] : pool!.idle().slice(0, parts ?? 1);
      if (idle.length > 1) {
        try {
          return await runSplit(idle, task, stored, control);
        } catch (error) {
          if (control.signal.aborted || !idle.every(({ isReady }) => isReady)) throw error;
        }
        parts = 1;
        return await runOn(pool!.pick());
      }
      if (thread !== undefined) return await thread.run(task, stored, control);
      const kind = isPart ? "parts" : "queries";
      this.#onMainThread[kind]++;
      try {
        return { ...(await runTask(task, stored.source, control)), missing: stored.missing() };
      } catch (error) {
        // A part is aborted with the same reason when its whole query moves, and must then end.
        if (control.signal.reason !== moved || attempt.signal.aborted) throw error;
      } finally {
        this.#onMainThread[kind]--;
      }
      return await runOn(pool?.pick());
    };
    void need(1 / shortTasksPerWorker);
    try {
      if (this.wasLong(text)) parts = await countParts();
      // A query that waits for its parts leaves the main thread free for them.
      const others = this.#onMainThread.parts + (isPart ? 0 : this.#onMainThread.queries);
      const prefersWorker = this.wasLong(text) || (!isRule && others > 0);
      const result = await runOn(prefersWorker ? pool?.pick() : undefined);
      if (!isLong) this.#longQueries.delete(text);
      return result;
    } finally {
      isRunning = false;
      void need(0);
    }
  }
}
