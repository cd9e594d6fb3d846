/** The inputs of a {@link Hold}. */
export interface HoldDeps {
  /** Whether any current samples can be stored through this broker. */
  readonly canStore: () => boolean;
  /** When another broker was last known to evaluate rules without a hold. */
  readonly peerReadyAtMs: () => number;
  /** The evaluation interval. */
  readonly everyMs: () => number;
  readonly monotonicNow: () => number;
}

/** Why the stored series are not current: samples cannot be stored, or the senders may not have caught up yet. */
export type HoldCause = "outage" | "backlog";

/** A process that was stopped or paused for longer than this has had an outage. */
const absenceMsMax = 10_000;
/** The longest wait is the agent's longest backoff and some intervals to send the backlog, up to a fixed limit. */
const waitMax = { backoffMs: 30_000, intervals: 4, totalMs: 120_000 } as const;

/**
 * Decides when a broker must not draw conclusions from the stored series, because their newest samples are still with the senders.
 *
 *     not held ─▶ outage ◀─▶ backlog ─▶ not held
 *
 * Senders back off exponentially, so the wait for their backlog is twice as long as the outage, up to a limit. It ends at once if
 * another broker is not held, because the senders could write through that one.
 */
export class Hold {
  readonly #deps: HoldDeps;
  #cause: HoldCause | undefined;
  #sinceMs = 0;
  #checkedAtMs: number;
  /** When samples could last be stored. It is undefined for a new broker, for which no sender has a backlog. */
  #storedAtMs: number | undefined;
  #wait = { fromMs: 0, untilMs: Number.NEGATIVE_INFINITY };
  #ends = 0;

  /** @param downtimeMs - for how long the broker accepted no samples before this start; undefined for its first start */
  constructor(deps: HoldDeps, downtimeMs: number | undefined) {
    this.#deps = deps;
    this.#checkedAtMs = deps.monotonicNow();
    if (downtimeMs !== undefined) this.#storedAtMs = this.#checkedAtMs - downtimeMs;
    this.check();
  }

  /** Undefined while the broker is not held. */
  get cause(): HoldCause | undefined {
    // After a pause, evaluations may run before the next check.
    if (this.#deps.monotonicNow() - this.#checkedAtMs > absenceMsMax) this.check();
    return this.#cause;
  }

  /** When the last hold began. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** How many holds have ended. */
  get ends(): number {
    return this.#ends;
  }

  /** Call this at least once a second. */
  check(): void {
    const nowMs = this.#deps.monotonicNow();
    const cause = this.#deps.canStore() ? this.#checkBacklog(nowMs) : "outage";
    if (this.#cause === undefined && cause !== undefined) this.#sinceMs = nowMs;
    if (this.#cause !== undefined && cause === undefined) this.#ends++;
    this.#cause = cause;
    this.#checkedAtMs = nowMs;
  }

  #checkBacklog(nowMs: number): "backlog" | undefined {
    const { peerReadyAtMs, everyMs } = this.#deps;
    const outageMs = nowMs - (this.#storedAtMs ?? nowMs);
    this.#storedAtMs = nowMs;
    if (this.#cause === "outage" || outageMs > absenceMsMax) {
      const waitMs = Math.min(
        2 * outageMs,
        waitMax.backoffMs + waitMax.intervals * everyMs(),
        waitMax.totalMs,
      );
      this.#wait = { fromMs: nowMs, untilMs: Math.max(this.#wait.untilMs, nowMs + waitMs) };
    }
    if (peerReadyAtMs() > this.#wait.fromMs) this.#wait.untilMs = nowMs;
    return nowMs < this.#wait.untilMs ? "backlog" : undefined;
  }
}
