/** The main thread's side of `worker-protocol.ts`. */
import type { Worker } from "node:worker_threads";
import { ApiError } from "../api-error.ts";
import type { StoredSeries } from "../series/host-series-source.ts";
import { type PackedSeries, packSeries, unpackSeries } from "./packed-series.ts";
import { PortCalls, prefetched } from "./port-calls.ts";
import type { WorkerInput } from "./task.ts";
import type { Evaluated, Task, TaskControl, TaskName, TaskValue } from "./tasks.ts";
import type { BodyPart, MainCalls, WorkerCalls } from "./worker-protocol.ts";
import { WorkerReads } from "./worker-reads.ts";

/** A worker that has not ended a cancelled task after this long is terminated, so that it cannot hold segments indefinitely. */
const cancelMsMax = 30_000;

type PackedResult<Name extends TaskName> = Omit<Evaluated<Name>, "series"> & {
  readonly series: PackedSeries | undefined;
};

export interface ThreadControl extends TaskControl {
  readonly onLong: () => void;
  /** Each evaluates a part of the task on one worker. */
  readonly workers?: readonly ((input: WorkerInput) => Promise<PackedResult<"series" | "part">>)[];
  /** The task is one of this many parts of a query. Default 1. */
  readonly parts?: number;
}

/** A worker thread that runs tasks. */
export class QueryThread {
  /** Resolves when the worker has loaded its code, or has died. */
  readonly started: Promise<void>;
  isReady = false;
  readonly #worker: Worker;
  readonly #calls: PortCalls<MainCalls, WorkerCalls>;
  readonly #tasks = new Map<number, ThreadControl & { readonly reads: WorkerReads }>();
  #lastTaskId = 0;
  #isRetired = false;

  /** @param onDeath - called if the worker ends before it is retired */
  constructor(worker: Worker, onDeath: (error: Error) => void) {
    this.#worker = worker;
    const readsOf = (taskId: number): WorkerReads => this.#tasks.get(taskId)!.reads;
    this.#calls = new PortCalls<MainCalls, WorkerCalls>(worker, {
      openRead: (read, transfer) => readsOf(read.taskId).open(read, transfer),
      continueRead: ({ taskId, readId }, transfer) => readsOf(taskId).next(readId, transfer),
      closeRead: ({ taskId, readId, damage }) => readsOf(taskId).close(readId, damage),
      runPart: async ({ taskId, worker: index, input }, transfer) => {
        const { value, series } = await this.#tasks.get(taskId)!.workers![index]!(input);
        transfer.push(series!.numbers.buffer, series!.layout.buffer);
        return { ...value, series: series! };
      },
      divide: async ({ taskId, part, reads }, transfer) => {
        const { divide, meter } = this.#tasks.get(taskId)!;
        const result = await divide?.(part, reads);
        return result && { ...result, series: packSeries(result.series, transfer, meter) };
      },
      becameLong: (taskId) => this.#tasks.get(taskId)?.onLong(),
    });
    let cause: unknown;
    worker.on("error", (error) => {
      cause = error;
    });
    worker.on("exit", (code) => {
      const reason = cause instanceof Error ? cause.message : `exit code ${code}`;
      const error = new ApiError("unavailable", `a query worker has failed (${reason}): try again`, {
        cause,
      });
      this.isReady = false;
      this.#calls.close(error);
      if (!this.#isRetired) onDeath(error);
    });
    const markReady = (): void => {
      this.isReady = true;
      worker.unref();
    };
    // `onDeath` reports the failure.
    this.started = this.#calls.call("ping", undefined).then(markReady, () => {});
  }

  /** The number of tasks that are running or sending their body. */
  get load(): number {
    return this.#tasks.size;
  }

  /**
   * Runs a task. The promise settles only when the worker has stopped reading, even after a cancellation. The caller must abort the
   * signal when it no longer needs the body.
   */
  async run<Name extends TaskName>(
    task: Task<Name>,
    stored: StoredSeries,
    control: ThreadControl,
  ): Promise<Evaluated<Name>> {
    const { series, ...result } = await this.runPacked(task, stored, control);
    return { ...result, series: series && (await unpackSeries(series, control.signal)) };
  }

  /** Like {@link run}, but leaves the series in the form in which they can be passed to another worker. */
  async runPacked<Name extends TaskName>(
    { name, input, cached }: Task<Name>,
    stored: StoredSeries,
    control: ThreadControl,
  ): Promise<PackedResult<Name>> {
    const { signal, meter, samplesMax, workers = [], parts = 1 } = control;
    signal.throwIfAborted();
    const taskId = ++this.#lastTaskId;
    const reads = new WorkerReads(stored, control);
    const cancel = (): void => this.#calls.notify("cancel", taskId);
    const end = (): void => {
      signal.removeEventListener("abort", cancel);
      this.#tasks.delete(taskId);
      if (this.#isRetired) this.retire();
    };
    this.#tasks.set(taskId, { ...control, reads });
    let watchdog: NodeJS.Timeout | undefined;
    const watch = (): void => {
      watchdog = setTimeout(() => this.#worker.terminate(), cancelMsMax);
    };
    signal.addEventListener("abort", cancel);
    signal.addEventListener("abort", watch);
    try {
      const transfer: ArrayBuffer[] = [];
      const request = {
        taskId,
        name,
        input,
        cached: cached && packSeries(cached, transfer, meter),
        meter: meter.state,
        samplesMax,
        workers: workers.length,
        isDivisible: control.divide !== undefined,
        parts,
      };
      const response = await this.#calls.call("run", request, transfer);
      signal.throwIfAborted();
      if (response.body.hasMore) signal.addEventListener("abort", end);
      else end();
      return {
        // The worker has run the task of this name.
        value: response.value as TaskValue<Name>,
        series: response.series,
        body: this.#body(taskId, response.body),
        missing: [...response.missing, ...stored.missing()],
      };
    } catch (error) {
      cancel();
      end();
      throw reads.failure ?? error;
    } finally {
      signal.removeEventListener("abort", watch);
      clearTimeout(watchdog);
      reads.closeAll();
    }
  }

  /** Ends the worker as soon as it has no tasks. */
  retire(): void {
    this.#isRetired = true;
    if (this.load === 0) void this.#worker.terminate();
  }

  async *#body(taskId: number, first: BodyPart): AsyncGenerator<Uint8Array> {
    for await (const { pieces } of prefetched(first, () => this.#calls.call("continueBody", taskId)))
      yield* pieces;
  }
}
