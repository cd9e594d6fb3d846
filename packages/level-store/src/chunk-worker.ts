/** The worker thread that flushes, merges and converts, so that the main thread is not blocked. */
import { parentPort, workerData } from "node:worker_threads";
import { memoryOf } from "./chunks/joined-records.ts";
import { runJob } from "./merge/jobs.ts";
import type { WorkerAnswer, WorkerRequest } from "./threads/worker-messages.ts";
import { setThreadPriority } from "./worker-thread.ts";
import { recordsOfGeneration } from "./write/generation-records.ts";

if (parentPort === null) throw new Error("this file runs only in a worker thread");
const port = parentPort;
setThreadPriority(workerData);

port.on("message", (request: WorkerRequest) => {
  answer(request).catch((error: unknown) => {
    send({ kind: "failed", reason: error instanceof Error ? (error.stack ?? error.message) : String(error) });
  });
});

async function answer(request: WorkerRequest): Promise<void> {
  switch (request.kind) {
    case "chunks": {
      const batches = recordsOfGeneration(request.generation);
      send({ kind: "chunks", batches }, batches.flatMap(memoryOf));
      return;
    }
    case "job":
      send({ kind: "done", result: await runJob(request.job) });
      return;
    case "end":
      port.close();
      return;
    default:
      request satisfies never;
  }
}

function send(message: WorkerAnswer, transferred: readonly ArrayBufferLike[] = []): void {
  port.postMessage(message, transferred as ArrayBuffer[]);
}
