import { type Clock, monotonicNow, sleep } from "@mon/base";

/** Limits a rate of bytes: a caller that takes more than the rate allows waits for the difference. */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  /** The time at which the rate will have covered all bytes taken so far. */
  #paidAtMs: number;

  /** @param bytesPerSecond - infinity for no limit */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#paidAtMs = monotonicNow(clock);
  }

  /** Takes bytes, and resolves when they may go. Rejects with the signal's reason. */
  async take(bytes: number, signal: AbortSignal): Promise<void> {
    const nowMs = monotonicNow(this.#clock);
    this.#paidAtMs = Math.max(this.#paidAtMs, nowMs) + (bytes / this.#bytesPerSecond) * 1_000;
    const waitMs = this.#paidAtMs - nowMs;
    // Shorter waits are skipped, because timers are not that precise.
    if (waitMs >= 4) await sleep(this.#clock, waitMs, signal);
  }
}
