import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import type { BrokerConfig } from "@mon/config";

/** The worker's file is beside this one, from source or built. */
const isSource = import.meta.url.endsWith(".ts");
/** The size of a worker's young generation, in MiB. It gives the same semi-spaces as the main thread has. */
const youngHeapMiB = 48;

export function startQueryWorker(role: "queries" | "rules"): Worker {
  return new Worker(new URL(`./query-worker.${isSource ? "ts" : "js"}`, import.meta.url), {
    name: role,
    workerData: role,
    execArgv: isSource ? ["--conditions=@mon/source"] : [],
    resourceLimits: { maxYoungGenerationSizeMb: youngHeapMiB },
  });
}

const cores = availableParallelism();

/** Returns the number of workers that queries may use. Unless it is 0, rules have one more. */
export function queryWorkersMax({ workersMax = cores }: BrokerConfig["query"]): number {
  return Math.min(workersMax, cores);
}
