import { getPriority, setPriority } from "node:os";
import { Worker } from "node:worker_threads";

/** The worker's file is beside this one, from source or built. */
const isSource = import.meta.url.endsWith(".ts");
/**
 * Workers inherit only `--conditions`, which affects imports. Flags that select the main program would stop them from starting.
 */
const execArgv = isSource
  ? ["--conditions=@mon/source"]
  : process.execArgv.filter((flag) => flag.startsWith("--conditions="));

/** What a thread is started with. */
export interface WorkerStart {
  /** Whether the thread runs at a lower priority than those that serve requests. */
  readonly isBackground: boolean;
}

/**
 * The size of a thread's young generation, in MiB. On a large machine V8 would grow it to 192 MiB, although a small one
 * collects the same garbage equally well.
 */
const youngHeapMiB = 12;

/** Starts a thread of this package. It keeps the process alive until `unref` is called. */
export function startWorker(start: WorkerStart): Worker {
  const url = new URL(`./chunk-worker.${isSource ? "ts" : "js"}`, import.meta.url);
  // The old generation keeps V8's default limit, half of the process's memory limit. Hosts with very many series need that.
  const resourceLimits = { maxYoungGenerationSizeMb: youngHeapMiB };
  return new Worker(url, { execArgv, workerData: start, resourceLimits });
}

/** Niceness of a background thread: it gets a third of the processor time of another thread that competes with it. */
const niceness = 5;

/** Lowers the priority of a background thread; called when the thread starts. */
export function setThreadPriority({ isBackground }: WorkerStart): void {
  // Linux has a priority for each thread, other systems one for the whole process.
  if (!isBackground || process.platform !== "linux") return;
  // A process without privileges may not raise its priority again.
  if (getPriority() < niceness) setPriority(niceness);
}
