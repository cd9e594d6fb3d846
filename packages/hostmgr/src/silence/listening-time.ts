/** A scan that is more than this many milliseconds late indicates a stall of the event loop. */
const toleranceMs = 250;
/** A stall longer than this many milliseconds may have made senders close their connections. */
const closingMs = 2_000;
/** The maximum time allowed for senders to reconnect, in milliseconds. Their backoff is about as long as the outage was. */
const returnMsMax = 120_000;

/** Returns how long senders may take to reconnect after a broker was unreachable for `awayMs`. */
export function returnTimeMs(awayMs: number): number {
  return Math.min(awayMs, returnMsMax);
}

/**
 * A clock that advances only while this broker is able to receive reports. It pauses while the event loop is stalled, while other
 * brokers that hosts report to are unreachable, and afterwards until senders have had time to reconnect. Silence that is measured
 * with it is therefore caused by the host, not by the broker.
 */
export class ListeningTime {
  readonly #scanMs: number;
  /** How far this clock is behind the monotonic clock. */
  #lostMs = 0;
  #scannedMs: number;
  /** Since when the broker has been unable to receive reports; undefined while it can. */
  #unreachableSinceMs: number | undefined;
  #returnedMs = Number.NEGATIVE_INFINITY;

  /** @param scanMs - how often {@link advance} is called */
  constructor(nowMs: number, scanMs: number) {
    this.#scannedMs = nowMs;
    this.#scanMs = scanMs;
  }

  /** The listening time at the last {@link advance}. */
  get now(): number {
    return this.#scannedMs - this.#lostMs;
  }

  /** Whether the clock was running at the last {@link advance}. */
  get isRunning(): boolean {
    return this.#unreachableSinceMs === undefined && this.#scannedMs >= this.#returnedMs;
  }

  /** Converts a monotonic time to listening time. */
  at(atMs: number): number {
    return atMs - this.#lostMs;
  }

  /** @param canHear - whether hosts were able to reach this broker since the last call */
  advance(nowMs: number, canHear: boolean): void {
    const passedMs = nowMs - this.#scannedMs;
    const stalledMs = passedMs - this.#scanMs;
    if (stalledMs > closingMs) this.#returnAfter(nowMs, stalledMs);
    if (!canHear) this.#unreachableSinceMs ??= this.#scannedMs;
    else if (this.#unreachableSinceMs !== undefined) {
      this.#returnAfter(nowMs, nowMs - this.#unreachableSinceMs);
      this.#unreachableSinceMs = undefined;
    }
    if (!canHear || nowMs < this.#returnedMs) this.#lostMs += passedMs;
    else if (stalledMs > toleranceMs) this.#lostMs += stalledMs;
    this.#scannedMs = nowMs;
  }

  #returnAfter(nowMs: number, awayMs: number): void {
    this.#returnedMs = Math.max(this.#returnedMs, nowMs + returnTimeMs(awayMs));
  }
}
