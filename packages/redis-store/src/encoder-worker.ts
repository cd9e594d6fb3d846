/** The thread in which blocks become segments or chunks, so that the thread that serves is not held up. It has no connections. */
import { getPriority, setPriority } from "node:os";
import { parentPort } from "node:worker_threads";
import { encode } from "./block-encoding.ts";
import type { EncoderAnswer, EncoderRequest } from "./encoder-thread.ts";

/** A third of what another thread gets, where both want a processor. Niceness is a thread's on Linux only. */
const niceness = 5;
if (process.platform === "linux" && getPriority() < niceness) setPriority(niceness);

parentPort!.on("message", ({ id, job }: EncoderRequest) => {
  parentPort!.postMessage({ id, encoding: encode(job) } satisfies EncoderAnswer);
});
