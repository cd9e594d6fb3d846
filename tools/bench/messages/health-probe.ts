/** Asks a broker whether it is healthy, again and again, in a thread of its own; says how long the answers took. */
import { once } from "node:events";
import { parentPort, Worker, workerData } from "node:worker_threads";

/** Asks `/healthz` from its making on. */
export class HealthProbe implements AsyncDisposable {
  readonly #worker: Worker;

  constructor(httpUrl: string) {
    this.#worker = new Worker(new URL(import.meta.url), { workerData: httpUrl });
  }

  /** How long answers took since this was asked last, in milliseconds; that of the request under way is awaited. */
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
