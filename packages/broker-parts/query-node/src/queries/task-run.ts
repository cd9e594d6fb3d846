import { setMaxListeners } from "node:events";
import { registerQuery } from "@mon/base/node";
import type { Divide } from "@mon/promql/internal";
import type { StoredSeries } from "../series/host-series-source.ts";
import { childOf, ended, moved } from "./abort.ts";
import type { QueryThread, ThreadControl } from "./query-thread.ts";
import type { Attempt, QueryCall } from "./running-query.ts";
import type { WorkerInput } from "./task.ts";
import type { Evaluated, Task, TaskName } from "./tasks.ts";
import { runTask, type TaskControl, workersFor } from "./tasks.ts";
import type { WorkerPool } from "./worker-pool.ts";

export interface TaskRunDeps<Name extends TaskName> {
  readonly attempt: Attempt;
  readonly task: Task<Name>;
  readonly stored: StoredSeries;
  readonly samplesMax: number;
  readonly divideFor: ((control: TaskControl) => Divide) | undefined;
  /** Undefined if the task has to stay on the main thread. */
  readonly pool: WorkerPool | undefined;
  /** Called when the task has turned out to be long. */
  readonly onLong: () => void;
  /** Reports how many workers the task could use. It resolves when they are ready or have failed. */
  readonly needWorkers: (count: number) => Promise<void>;
  /** The runs that use the main thread, with their queries. A run adds and removes itself. */
  readonly onMainThread: Map<object, QueryCall>;
}

/** Where a task is evaluated next, or its result. */
type State<Name extends TaskName> =
  | { readonly name: "main" }
  | { readonly name: "worker"; readonly thread: QueryThread }
  | { readonly name: "split"; readonly threads: readonly QueryThread[] }
  | { readonly name: "done"; readonly result: Evaluated<Name> };

/**
 * Evaluates one task, and repeats it where it has to move. Each evaluation has its own signal and meter.
 *
 *     main ──is long, and a worker is ready──▶ split ──fails──▶ worker
 *
 * A task may begin in any of these states and end in any, and skips `split` unless several workers are idle.
 */
export class TaskRun<Name extends TaskName> {
  isLong = false;
  readonly #deps: TaskRunDeps<Name>;
  /** The number of workers that the task could use. It is counted once the task is known to be long. */
  #workers: number | undefined;
  /** Aborts the evaluation on the main thread, while there is one. */
  #onMainThread: AbortController | undefined;
  #hasEnded = false;

  constructor(deps: TaskRunDeps<Name>) {
    this.#deps = deps;
  }

  /** Lets the task be split from its start. */
  async expectLong(): Promise<void> {
    this.#workers ??= await this.#countWorkers();
  }

  async run(prefersWorker: boolean): Promise<Evaluated<Name>> {
    let state: State<Name> = prefersWorker ? this.#onWorkers() : { name: "main" };
    try {
      while (state.name !== "done") state = await this.#evaluate(state);
      return state.result;
    } finally {
      this.#hasEnded = true;
    }
  }

  /** Chooses among the workers that are ready. If there is none, the task stays on the main thread. */
  #onWorkers(): State<Name> {
    const { pool } = this.#deps;
    const thread = pool?.pick();
    if (pool === undefined || thread === undefined) return { name: "main" };
    const threads = pool.idle().slice(0, this.#workers ?? 1);
    return threads.length > 1 ? { name: "split", threads } : { name: "worker", thread };
  }

  /** @returns the next state */
  async #evaluate(state: Exclude<State<Name>, { name: "done" }>): Promise<State<Name>> {
    const { attempt, task, stored } = this.#deps;
    const abort = childOf(attempt.signal);
    attempt.query.isInWorker = state.name !== "main";
    const control = this.#controlOf(abort.signal);
    try {
      if (state.name === "main") return { name: "done", result: await this.#runHere(control, abort) };
      const result = await (state.name === "split"
        ? runSplit(state.threads, task, stored, control)
        : state.thread.run(task, stored, control));
      return { name: "done", result };
    } catch (error) {
      // Parts that were requested ahead may still be running.
      abort.abort(ended);
      // This includes a part whose whole query has moved, although the reason is the same as for a move of the part itself.
      if (attempt.signal.aborted) throw error;
      if (state.name === "split" && state.threads.every(({ isReady }) => isReady)) this.#workers = 1;
      else if (abort.signal.reason !== moved) throw error;
      return this.#onWorkers();
    }
  }

  #controlOf(signal: AbortSignal): ThreadControl {
    const { attempt, samplesMax, divideFor } = this.#deps;
    const limits = { signal, meter: attempt.query.newMeter(), samplesMax };
    const onLong = (): void => void this.#becomeLong(false);
    registerQuery(signal, {
      isRule: attempt.query.call.isRule ?? false,
      onLong,
      onQuantum: () => void this.#becomeLong(true),
    });
    return { ...limits, onLong, divide: divideFor?.(limits) };
  }

  async #runHere(control: TaskControl, abort: AbortController): Promise<Evaluated<Name>> {
    const { attempt, task, stored, onMainThread } = this.#deps;
    this.#onMainThread = abort;
    onMainThread.set(this, attempt.query.call);
    try {
      return { ...(await runTask(task, stored.source, control)), missing: stored.missing() };
    } finally {
      onMainThread.delete(this);
      this.#onMainThread = undefined;
    }
  }

  /**
   * Starts the workers that the task could use, and moves it off the main thread once one is ready. Starting a worker and repeating the
   * task there costs about a quantum of turns. A task that was not long before, and finds no worker, therefore gets that long to finish.
   */
  async #becomeLong(hasUsedQuantum: boolean): Promise<void> {
    const { onLong, needWorkers, pool } = this.#deps;
    if (this.#hasEnded) return;
    // A rule will be evaluated again.
    const isRepeated = this.#workers !== undefined || this.#deps.attempt.query.call.isRule;
    if (!this.isLong) onLong();
    this.isLong = true;
    if (!hasUsedQuantum && !isRepeated && pool?.size === 0) return;
    await this.expectLong();
    if (!this.#hasEnded) await needWorkers(this.#workers!);
    // A task that has come this far and cannot be split would only lose its work. The worker is there for the next one.
    if (hasUsedQuantum && this.#workers === 1) return;
    if (this.#onMainThread !== undefined && pool?.pick() !== undefined) this.#onMainThread.abort(moved);
  }

  async #countWorkers(): Promise<number> {
    const { attempt, task, stored, pool } = this.#deps;
    const wanted = attempt.query.call.isRule || pool === undefined ? 1 : workersFor(task);
    return wanted > 1 && (await hasSnapshots(stored)) ? wanted : 1;
  }
}
/** The main thread's side of a query that is split over several workers. `split-query.ts` is the side of the worker that leads it. */

/** Whether workers read the store themselves. Otherwise the main thread reads for them, and a split would only add to its work. */
async function hasSnapshots(stored: StoredSeries): Promise<boolean> {
  // This range overlaps no segment and no recorded loss.
  const nothing = {
    matchers: [],
    afterMs: Number.MAX_SAFE_INTEGER - 1,
    untilMs: Number.MIN_SAFE_INTEGER,
    lastOnly: false,
  };
  // The query's own reads report the errors of the store.
  const snapshot = await stored.snapshot?.(nothing).catch(() => undefined);
  snapshot?.release([]);
  return snapshot !== undefined;
}

/** Runs a task on the first thread, which hands parts to all of them. It settles only when all have stopped reading. */
async function runSplit<Name extends TaskName>(
  threads: readonly QueryThread[],
  task: Task<Name>,
  stored: StoredSeries,
  control: ThreadControl,
): Promise<Evaluated<Name>> {
  const abort = childOf(control.signal);
  const parts = threads.length;
  // Each part listens to the signal, and Node would warn of a leak.
  setMaxListeners(0, abort.signal);
  const ofPart = {
    ...control,
    signal: abort.signal,
    samplesMax: Math.floor(control.samplesMax / parts),
    parts,
  };
  const missing = new Set<string>();
  const running: Promise<void>[] = [];
  const noteMissing = (result: Pick<Evaluated<Name>, "missing">): void => {
    for (const reason of result.missing) missing.add(reason);
  };
  const workers = threads.map((thread) => (input: WorkerInput) => {
    const part = thread.runPacked({ name: "part" in input ? "part" : "series", input }, stored, ofPart);
    running.push(part.then(noteMissing, () => abort.abort(ended)));
    return part;
  });
  try {
    const result = await threads[0]!.run(task, stored, { ...control, workers });
    noteMissing(result);
    return { ...result, missing: [...missing] };
  } finally {
    abort.abort(ended);
    await Promise.all(running);
  }
}
