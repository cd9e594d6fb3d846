import { Recurring } from "@mon/runtime";
import type { Lifecycle } from "./lifecycle.ts";

/** How often readiness is checked, in milliseconds. */
const periodMs = 1_000;

/** Caches whether the broker accepts reports. Heartbeats carry this to other brokers, and must not wait for the store. */
export class Readiness {
  readonly #checking: Recurring;
  #isReady = true;
  #shardOutageSinceMs: number | undefined;

  constructor(lifecycle: Pick<Lifecycle, "health">) {
    this.#checking = new Recurring(async () => {
      const health = await lifecycle.health().catch(() => undefined);
      this.#isReady = health?.isReady ?? false;
      this.#shardOutageSinceMs = health?.hasUnavailableShard
        ? (this.#shardOutageSinceMs ?? performance.now())
        : undefined;
    }, periodMs);
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  get hasUnavailableShard(): boolean {
    return this.#shardOutageSinceMs !== undefined;
  }

  /** For how long some shard has been unavailable; 0 if none is. */
  get shardOutageMs(): number {
    return this.#shardOutageSinceMs === undefined ? 0 : performance.now() - this.#shardOutageSinceMs;
  }

  start(): void {
    this.#checking.wake();
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    await this.#checking.stop();
  }
}
