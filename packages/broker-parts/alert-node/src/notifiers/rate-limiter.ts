import type { RateLimit } from "@mon/alerts/internal";

/** The dependencies of a {@link RateLimiter}. */
export interface RateLimiterDeps {
  /** A monotonic clock. */
  readonly now: () => number;
  /** The number of brokers that may send to the same receiver. Each uses an equal share of the limits. */
  readonly senders: () => number;
}

/** Keeps the requests to one receiver within its limits, with sliding windows. */
export class RateLimiter {
  readonly #limits: readonly RateLimit[];
  readonly #deps: RateLimiterDeps;
  readonly #requestsMax: number;
  /** The latest requests, oldest first. A finished one counts from its end: the receiver saw it no later than that. */
  readonly #requests: { atMs: number }[] = [];
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(limits: readonly RateLimit[], deps: RateLimiterDeps) {
    this.#limits = limits;
    this.#deps = deps;
    this.#requestsMax = Math.max(0, ...limits.map(({ count }) => count));
  }

  /** The time until the next request is allowed; 0 when it is allowed now. */
  get waitMs(): number {
    const nowMs = this.#deps.now();
    const senders = Math.max(1, this.#deps.senders());
    const freeAtMs = this.#limits.map(({ count, windowMs }) => {
      const oldest = this.#requests.at(-Math.max(1, Math.floor(count / senders)));
      // If this broker's share is less than one request per window, the window is lengthened instead.
      return oldest === undefined ? nowMs : oldest.atMs + windowMs * Math.max(1, senders / count);
    });
    return Math.max(nowMs, this.#pausedUntilMs, ...freeAtMs) - nowMs;
  }

  /** Runs a request and counts it, whether or not it succeeds. */
  async count<Result>(request: () => Promise<Result>): Promise<Result> {
    const entry = { atMs: this.#deps.now() };
    if (this.#requests.push(entry) > this.#requestsMax) this.#requests.shift();
    try {
      return await request();
    } finally {
      entry.atMs = this.#deps.now();
    }
  }

  /** Blocks requests for `ms`. It replaces any earlier pause, so 0 clears it. */
  pause(ms: number): void {
    this.#pausedUntilMs = this.#deps.now() + ms;
  }
}
