import { setTimeout as delay } from "node:timers/promises";

/** How often a replica is probed while replicas are read, and how long a read waits for a probe at most. */
const probeEveryMs = 1_000;
const probeWaitMs = 1_000;

/** Tracks when a replica last responded, so that reads can skip one that hangs instead of waiting for a timeout. */
export class ReplicaProbe {
  #respondedAtMs = Number.NEGATIVE_INFINITY;
  #probedAtMs = Number.NEGATIVE_INFINITY;
  #isProbing = false;
  #response: Promise<boolean> = Promise.resolve(false);

  /** Records the outcome of a read or a probe. After a failure, the replica counts as silent until it responds again. */
  note(hasResponded: boolean): void {
    this.#respondedAtMs = hasResponded ? performance.now() : Number.NEGATIVE_INFINITY;
  }

  hasRespondedWithin(ms: number): boolean {
    return performance.now() - this.#respondedAtMs <= ms;
  }

  /**
   * Starts a probe, unless one is recent or still in flight.
   *
   * @param send - sends the probe, and resolves to undefined if it fails. It must not reject.
   * @returns whether the last probe has succeeded in time
   */
  run(send: () => Promise<unknown>): Promise<boolean> {
    const nowMs = performance.now();
    if (this.#isProbing || nowMs - this.#probedAtMs < probeEveryMs) return this.#response;
    this.#isProbing = true;
    this.#probedAtMs = nowMs;
    const probe = send().then((replies) => {
      this.#isProbing = false;
      return replies !== undefined;
    });
    this.#response = Promise.race([probe, delay(probeWaitMs, false, { ref: false })]);
    return this.#response;
  }
}
