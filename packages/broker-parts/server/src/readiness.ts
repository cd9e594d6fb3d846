import { Recurring } from "@mon/runtime";
import type { Lifecycle } from "./lifecycle.ts";

/** How often it is checked, in milliseconds. */
const periodMs = 1_000;

/** Whether the broker accepted reports a moment ago. Heartbeats carry that to other brokers, and must not wait for the store. */
export class Readiness {
  readonly #looking: Recurring;
  #isReady = true;

  constructor(lifecycle: Pick<Lifecycle, "health">) {
    this.#looking = new Recurring(async () => {
      this.#isReady = await lifecycle.health().then(
        ({ isReady }) => isReady,
        () => false,
      );
    }, periodMs);
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  start(): void {
    this.#looking.wake();
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    await this.#looking.stop();
  }
}
