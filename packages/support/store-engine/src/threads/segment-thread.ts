import type { Worker } from "node:worker_threads";
import { StoreError } from "@mon/store";
import type { JobResult, SegmentJob } from "../merge/jobs.ts";
import { startWorker, type WorkerStart } from "../worker-thread.ts";

/** The worker's response to a job. A message without a job ends the worker. */
export type WorkerAnswer =
  | { readonly kind: "done"; readonly result: JobResult }
  | { readonly kind: "failed"; readonly reason: string };

/**
 * How long an idle thread is kept, in milliseconds. A thread takes 30 to 50 MiB, but a new one has to compile its code again. The long
 * timeout therefore applies only while requests are frequent, that is, less than `afterFrequent` apart.
 */
export const idleMsMax = { afterFrequent: 10_000, afterRare: 500 } as const;

/**
 * A worker thread that handles one request at a time. A request starts the thread, and it ends when it is idle. When it dies the
 * request fails, and the next one starts another.
 */
export class SegmentThread {
  readonly #start: WorkerStart;
  #worker: Worker | undefined;
  #pending: PromiseWithResolvers<JobResult> | undefined;
  #turn: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  #answeredMs = Number.NEGATIVE_INFINITY;
  #isFrequent = false;
  #idleTimer: NodeJS.Timeout | undefined;
  /** The threads that were told to end, and still run. */
  readonly #ending = new Set<Worker>();

  constructor(start: WorkerStart) {
    this.#start = start;
  }

  /**
   * Sends a request after those before it have been answered.
   *
   * @param transferred - buffers of the request that are transferred instead of copied
   * @throws {StoreError} STORE_UNAVAILABLE when the thread cannot start, or dies
   */
  run(request: SegmentJob, transferred: ArrayBuffer[] = []): Promise<JobResult> {
    const answer = this.#turn.then(() => this.#send(request, transferred));
    this.#turn = answer.then(
      () => {},
      () => {},
    );
    return answer;
  }

  #send(request: SegmentJob, transferred: ArrayBuffer[]): Promise<JobResult> {
    if (this.#isClosed) return Promise.reject(makerFailure("it is closed"));
    clearTimeout(this.#idleTimer);
    this.#isFrequent = performance.now() - this.#answeredMs < idleMsMax.afterFrequent;
    this.#worker ??= this.#begin();
    const pending = Promise.withResolvers<JobResult>();
    this.#pending = pending;
    // The worker keeps the process alive only while a request is pending.
    this.#worker.ref();
    this.#worker.postMessage(request, transferred);
    return pending.promise;
  }

  #begin(): Worker {
    const worker = startWorker(this.#start);
    worker.on("message", (answer: WorkerAnswer) => {
      worker.unref();
      this.#answeredMs = performance.now();
      const idleMs = this.#isFrequent ? idleMsMax.afterFrequent : idleMsMax.afterRare;
      this.#idleTimer = setTimeout(() => this.#end(), idleMs).unref();
      if (answer.kind === "failed") this.#answer(makerFailure(answer.reason));
      else this.#answer(answer.result);
    });
    const fail = (reason: string): void => {
      if (worker !== this.#worker) return;
      this.#worker = undefined;
      this.#answer(makerFailure(reason));
    };
    worker.on("error", (error) => fail(error instanceof Error ? error.message : String(error)));
    worker.on("exit", (code) => {
      this.#ending.delete(worker);
      fail(`it ended with code ${code}`);
    });
    return worker;
  }

  #answer(answer: JobResult | StoreError): void {
    const pending = this.#pending;
    this.#pending = undefined;
    if (answer instanceof StoreError) pending?.reject(answer);
    else pending?.resolve(answer);
  }

  /** Waits for running work and ends the thread. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#turn;
    this.#end();
    await Promise.all([...this.#ending].map((worker) => new Promise((ended) => worker.once("exit", ended))));
  }

  #end(): void {
    clearTimeout(this.#idleTimer);
    const worker = this.#worker;
    this.#worker = undefined;
    if (worker === undefined) return;
    this.#ending.add(worker);
    worker.ref();
    worker.postMessage(undefined);
  }
}

/** Creates the error for a failed request to the thread. */
function makerFailure(reason: string): StoreError {
  return new StoreError("STORE_UNAVAILABLE", `the store's worker thread failed: ${reason}`);
}
