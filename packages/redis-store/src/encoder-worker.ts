/** The worker thread that encodes blocks as segments or chunks, so that the main thread stays responsive. It does no I/O. */
import { getPriority, setPriority } from "node:os";
import { parentPort } from "node:worker_threads";
import { encode } from "./block-encoding.ts";
import type { EncoderAnswer, EncoderRequest } from "./encoder-thread.ts";

/** Gives this thread a third of a normal thread's CPU share under contention. Only Linux has a niceness for each thread. */
const niceness = 5;
if (process.platform === "linux" && getPriority() < niceness) setPriority(niceness);

parentPort!.on("message", ({ id, job }: EncoderRequest) => {
  parentPort!.postMessage({ id, encoding: encode(job) } satisfies EncoderAnswer);
});
