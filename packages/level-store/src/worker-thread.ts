import { getPriority, setPriority } from "node:os";
import { Worker } from "node:worker_threads";

/** The worker's file is beside this one, from source or built. */
const isSource = import.meta.url.endsWith(".ts");
/** Flags that say how this program began would not let a worker begin; those that say what is imported must hold. */
const execArgv = isSource
  ? ["--conditions=@mon/source"]
  : process.execArgv.filter((flag) => flag.startsWith("--conditions="));

/** What a thread is started with. */
export interface WorkerStart {
  /** Whether threads that serve go before it. */
  readonly isBackground: boolean;
}

/**
 * The part of a thread's heap for what is new, in MiB. Left to itself it grows to 192 MiB on a machine that has much memory, for
 * garbage that would be collected as well from this.
 */
const youngHeapMiB = 12;

/** Starts a thread of this package. It keeps the process alive until `unref` is called. */
export function startWorker(start: WorkerStart): Worker {
  const url = new URL(`./chunk-worker.${isSource ? "ts" : "js"}`, import.meta.url);
  // What is old has V8's limit, half of the memory that the process may have: hosts with very many series need it.
  const resourceLimits = { maxYoungGenerationSizeMb: youngHeapMiB };
  return new Worker(url, { execArgv, workerData: start, resourceLimits });
}

/** Niceness of a background thread: it gets a third of the processor time of another thread that competes with it. */
const niceness = 5;

/** Lowers the priority of a background thread; called when the thread starts. */
export function takePlace({ isBackground }: WorkerStart): void {
  // Linux has a priority for each thread, other systems one for the whole process.
  if (!isBackground || process.platform !== "linux") return;
  // A process without privileges may not raise its priority again.
  if (getPriority() < niceness) setPriority(niceness);
}
