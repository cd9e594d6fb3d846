/** The facts that decide whether a scraper is ready. */
export interface ScraperState {
  /** `pending` until each source has succeeded or failed once, and the result has been applied. */
  readonly discovery: "pending" | "failing" | "complete";
  /** Whether a broker has decided about the agent's current targets. It is true outside a scrape group. */
  readonly hasShare: boolean;
}

/** All brokers and agents learn of a new agent within three seconds. */
const settleMs = 5_000;
/** A source that is broken for all agents must not block their updates for ever. */
const failingMsMax = 120_000;

/**
 * Decides when a new agent can replace another of its group. It then stays ready, because an outage of the brokers or of a source does not
 * stop it from scraping.
 */
export class Readiness {
  readonly #now: () => number;
  readonly #startMs: number;
  #joinedMs: number | undefined;

  constructor(monotonicNow: () => number) {
    this.#now = monotonicNow;
    this.#startMs = monotonicNow();
  }

  /** Returns why the agent is not ready, or undefined if it is. */
  problem({ discovery, hasShare }: ScraperState): string | undefined {
    const nowMs = this.#now();
    if (this.#joinedMs === undefined) {
      if (discovery !== "complete" && nowMs - this.#startMs < failingMsMax)
        return discovery === "pending" ? "service discovery has not finished" : "service discovery fails";
      if (!hasShare) return "no broker has assigned the agent's share of the targets";
      this.#joinedMs = nowMs;
    }
    return nowMs - this.#joinedMs < settleMs ? "the agent is taking over its targets" : undefined;
  }
}
