interface Timer {
  readonly atMs: number;
  readonly callback: () => void;
}

/** What a turn of the event loop counts at most, however long it took. */
const turnMsMax = 5;

/**
 * A clock for tests with real sockets and files. Its time passes only as the event loop turns, a few milliseconds each: on a
 * machine that is busy with other things it goes slower, and what has arrived is read before anything times out.
 */
export class LoopClock {
  readonly #speed: number;
  readonly #timers = new Set<Timer>();
  #nowMs: number;
  #lastMs = 0;
  #turns: NodeJS.Timeout | undefined;

  /** @param speed - how many times as fast as the machine's clock it goes at most */
  constructor(speed = 1) {
    this.#speed = speed;
    this.#nowMs = Date.now();
  }

  /** Stands still while no timer is set. */
  now(): number {
    return this.#nowMs;
  }

  setTimeout(callback: () => void, delayMs: number): { cancel(): void } {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    if (this.#turns === undefined) {
      this.#lastMs = performance.now();
      this.#turns = setInterval(() => this.#turn(), 1);
    }
    return { cancel: () => void this.#timers.delete(timer) };
  }

  setImmediate(callback: () => void): { cancel(): void } {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  }

  #turn(): void {
    const realMs = performance.now();
    this.#nowMs += Math.min(realMs - this.#lastMs, turnMsMax) * this.#speed;
    this.#lastMs = realMs;
    const due = [...this.#timers].filter(({ atMs }) => atMs <= this.#nowMs).sort((a, b) => a.atMs - b.atMs);
    for (const timer of due) {
      // Those before it may have cancelled it.
      if (this.#timers.delete(timer)) timer.callback();
    }
    if (this.#timers.size > 0) return;
    clearInterval(this.#turns);
    this.#turns = undefined;
  }
}
