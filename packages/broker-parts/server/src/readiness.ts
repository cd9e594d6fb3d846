import { Recurring } from "@mon/runtime";
import type { Lifecycle } from "./lifecycle.ts";

/** How often readiness is checked, in milliseconds. */
const periodMs = 1_000;

/** Caches whether the broker accepts reports. Heartbeats carry this to other brokers, and must not wait for the store. */
export class Readiness {
  readonly #checking: Recurring;
  #isReady = true;

  constructor(lifecycle: Pick<Lifecycle, "health">) {
    this.#checking = new Recurring(async () => {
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
    this.#checking.wake();
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    await this.#checking.stop();
  }
}
