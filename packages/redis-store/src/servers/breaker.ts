import type { BreakerState } from "./servers.ts";

/** When a breaker opens, and for how long. */
export interface BreakerOptions {
  /** The number of consecutive failures that opens the breaker. */
  readonly failures: number;
  /** How long the breaker stays open. */
  readonly openMs: number;
}

/**
 * A circuit breaker for one server. While closed, it allows all requests. After several consecutive failures it opens and refuses
 * them. After `openMs` it is half-open and allows one attempt, whose result closes or reopens it. The caller supplies the time.
 */
export class Breaker {
  readonly #options: BreakerOptions;
  #failures = 0;
  /** When it opened last; undefined while it is closed. */
  #openedAtMs: number | undefined;
  #attemptAtMs: number | undefined;

  constructor(options: BreakerOptions) {
    this.#options = options;
  }

  state(nowMs: number): BreakerState {
    if (this.#openedAtMs === undefined) return "closed";
    return nowMs - this.#openedAtMs < this.#options.openMs ? "open" : "half-open";
  }

  /**
   * Whether an attempt may be made now. The caller must report its result with {@link succeeded} or {@link failed}. If a
   * half-open breaker gets no result within `openMs`, it allows another attempt.
   */
  allows(nowMs: number): boolean {
    switch (this.state(nowMs)) {
      case "closed":
        return true;
      case "open":
        return false;
      case "half-open":
        if (this.#attemptAtMs !== undefined && nowMs - this.#attemptAtMs < this.#options.openMs) return false;
        this.#attemptAtMs = nowMs;
        return true;
    }
  }

  /** How long until an attempt may be made, in milliseconds. */
  waitMs(nowMs: number): number {
    if (this.#openedAtMs === undefined) return 0;
    const sinceMs = Math.max(this.#openedAtMs, this.#attemptAtMs ?? 0);
    return Math.max(0, sinceMs + this.#options.openMs - nowMs);
  }

  succeeded(): void {
    this.#failures = 0;
    this.#openedAtMs = undefined;
    this.#attemptAtMs = undefined;
  }

  failed(nowMs: number): void {
    this.#failures++;
    const isHalfOpen = this.state(nowMs) === "half-open";
    if (isHalfOpen || (this.#openedAtMs === undefined && this.#failures >= this.#options.failures)) {
      this.#openedAtMs = nowMs;
      this.#attemptAtMs = undefined;
    }
  }
}
