/** The worker thread that flushes, merges and converts, so that the main thread is not blocked. */
import { parentPort, workerData } from "node:worker_threads";
import { runJob, type SegmentJob } from "./merge/jobs.ts";
import type { WorkerAnswer } from "./threads/segment-thread.ts";
import { setThreadPriority } from "./worker-thread.ts";

if (parentPort === null) throw new Error("this file runs only in a worker thread");
const port = parentPort;
setThreadPriority(workerData);

port.on("message", async (job: SegmentJob | undefined) => {
  if (job === undefined) return port.close();
  try {
    port.postMessage({ kind: "done", result: await runJob(job) } satisfies WorkerAnswer);
  } catch (error) {
    const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
    port.postMessage({ kind: "failed", reason } satisfies WorkerAnswer);
  }
});
