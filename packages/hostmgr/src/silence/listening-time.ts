/** A scan that is later than this was delayed by the event loop, in milliseconds. */
const toleranceMs = 250;
/** A longer delay may have closed connections, in milliseconds. */
const closingMs = 2_000;
/** Senders wait longer, the longer they could not connect: about as long again, and this at most, in milliseconds. */
const returnMsMax = 120_000;

/** How long senders may take to connect again after a broker was away. */
export function returnTimeMs(awayMs: number): number {
  return Math.min(awayMs, returnMsMax);
}

/**
 * A clock that runs only while a broker can hear its hosts. It stands still while the event loop does, while other brokers that
 * hosts report to cannot be reached, and afterwards until senders have had time to return. A silence that is measured by it is one
 * of the host, and not of the broker.
 */
export class ListeningTime {
  readonly #scanMs: number;
  /** What the clock is behind the monotonic one. */
  #lostMs = 0;
  #scannedMs: number;
  /** Since when the broker hears nothing. */
  #deafSinceMs: number | undefined;
  #returnedMs = Number.NEGATIVE_INFINITY;

  /** @param scanMs - how often {@link advance} is called */
  constructor(nowMs: number, scanMs: number) {
    this.#scannedMs = nowMs;
    this.#scanMs = scanMs;
  }

  /** The time of the last {@link advance}. */
  get now(): number {
    return this.#scannedMs - this.#lostMs;
  }

  /** Whether it ran until the last {@link advance}. */
  get isRunning(): boolean {
    return this.#deafSinceMs === undefined && this.#scannedMs >= this.#returnedMs;
  }

  /** The time at an instant of the monotonic clock. */
  at(atMs: number): number {
    return atMs - this.#lostMs;
  }

  /** @param canHear - whether hosts were able to reach this broker since the last call */
  advance(nowMs: number, canHear: boolean): void {
    const passedMs = nowMs - this.#scannedMs;
    const stalledMs = passedMs - this.#scanMs;
    if (stalledMs > closingMs) this.#returnAfter(nowMs, stalledMs);
    if (!canHear) this.#deafSinceMs ??= this.#scannedMs;
    else if (this.#deafSinceMs !== undefined) {
      this.#returnAfter(nowMs, nowMs - this.#deafSinceMs);
      this.#deafSinceMs = undefined;
    }
    if (!canHear || nowMs < this.#returnedMs) this.#lostMs += passedMs;
    else if (stalledMs > toleranceMs) this.#lostMs += stalledMs;
    this.#scannedMs = nowMs;
  }

  #returnAfter(nowMs: number, awayMs: number): void {
    this.#returnedMs = Math.max(this.#returnedMs, nowMs + returnTimeMs(awayMs));
  }
}
