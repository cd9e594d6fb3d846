/** The thread in which chunks and segments are made, so that the thread that serves is never held up. */
import { parentPort, workerData } from "node:worker_threads";
import { memoryOf } from "./chunks/joined-records.ts";
import { type PackOutcome, pack } from "./chunks/packing.ts";
import { runJob } from "./merge/jobs.ts";
import type { WorkerAnswer, WorkerRequest } from "./threads/worker-messages.ts";
import { takePlace } from "./worker-thread.ts";
import { recordsOfGeneration } from "./write/generation-records.ts";

if (parentPort === null) throw new Error("this file runs only in a worker thread");
const port = parentPort;
takePlace(workerData);

/** The rest of the generation that is being flushed. */
let batches: ReturnType<typeof recordsOfGeneration> | undefined;

port.on("message", (request: WorkerRequest) => {
  answer(request).catch((error: unknown) => {
    send({ kind: "failed", reason: error instanceof Error ? (error.stack ?? error.message) : String(error) });
  });
});

async function answer(request: WorkerRequest): Promise<void> {
  switch (request.kind) {
    case "flush":
      batches = recordsOfGeneration(request.generation);
      sendNextBatch();
      return;
    case "next":
      sendNextBatch();
      return;
    case "pack":
      sendOutcome(pack(request.request));
      return;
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

function sendNextBatch(): void {
  if (batches === undefined) throw new Error("a batch was requested before a generation was sent");
  const next = batches.next();
  if (next.done === true) {
    batches = undefined;
    send({ kind: "flushed", fragments: next.value });
  } else send({ kind: "batch", batch: next.value }, memoryOf(next.value));
}

function sendOutcome(outcome: PackOutcome): void {
  send({ kind: "outcome", outcome }, outcome.kind === "packed" ? [outcome.value.buffer] : []);
}

function send(message: WorkerAnswer, transferred: readonly ArrayBufferLike[] = []): void {
  port.postMessage(message, transferred as ArrayBuffer[]);
}
