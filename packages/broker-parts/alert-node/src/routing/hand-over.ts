import type { Clock } from "@mon/base/internal";

/** The limit of each step. It is longer than the interval at which brokers pull. */
const stepMsMax = 1_500;

/** Lets a broker that stops wait until the others have its last alerts and notifications, and know that its groups are theirs. */
export class HandOver {
  readonly #clock: Clock;
  readonly #pulled = Promise.withResolvers<void>();
  #awaited = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call this before changes are sent to a broker, and the returned function afterwards. */
  sending(nodeId: string): () => void {
    const awaited = this.#awaited;
    return () => {
      if (awaited.delete(nodeId) && awaited.size === 0) this.#pulled.resolve();
    };
  }

  /** Waits for the notifications in flight, and then until each of these brokers has pulled once more. */
  async run(nodeIds: readonly string[], delivered: Promise<void>): Promise<void> {
    if (nodeIds.length === 0) return;
    await this.#limited(delivered);
    this.#awaited = new Set(nodeIds);
    await this.#limited(this.#pulled.promise);
  }

  async #limited(step: Promise<void>): Promise<void> {
    const timeout = Promise.withResolvers<void>();
    const timer = this.#clock.setTimeout(timeout.resolve, stepMsMax);
    await Promise.race([step, timeout.promise]);
    timer.cancel();
  }
}
