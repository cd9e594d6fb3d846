/** Polls a broker's health endpoint from a worker thread, and records the latencies. */
import { once } from "node:events";
import { parentPort, Worker, workerData } from "node:worker_threads";

/** Polls `/healthz` continuously from its construction until its disposal. */
export class HealthProbe implements AsyncDisposable {
  readonly #worker: Worker;

  constructor(httpUrl: string) {
    this.#worker = new Worker(new URL(import.meta.url), { workerData: httpUrl });
  }

  /** Returns the latencies since the previous call in milliseconds, after waiting for the request in flight. */
  async take(): Promise<readonly number[]> {
    this.#worker.postMessage("take");
    const [latenciesMs] = await once(this.#worker, "message");
    return latenciesMs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}

if (parentPort !== null) {
  let latenciesMs: number[] = [];
  let isWanted = false;
  parentPort.on("message", () => {
    isWanted = true;
  });
  for (;;) {
    const startMs = performance.now();
    const response = await fetch(`${workerData}/healthz`);
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`the broker is not healthy: ${response.status}`);
    latenciesMs.push(performance.now() - startMs);
    if (!isWanted) continue;
    parentPort.postMessage(latenciesMs);
    latenciesMs = [];
    isWanted = false;
  }
}
