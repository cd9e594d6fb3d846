interface Timer {
  readonly atMs: number;
  readonly callback: () => void;
}

/** The most time that one turn of the event loop adds, however long it really took. */
const turnMsMax = 5;

/**
 * A clock for tests with real sockets and files. It advances by at most a few milliseconds per turn of the event loop. On a
 * busy machine it therefore slows down, and data that has arrived is read before any timeout fires.
 */
export class LoopClock {
  readonly #speed: number;
  readonly #timers = new Set<Timer>();
  #nowMs: number;
  #lastMs = 0;
  #turns: NodeJS.Timeout | undefined;

  /** @param speed - the maximum speed relative to real time */
  constructor(speed = 1) {
    this.#speed = speed;
    this.#nowMs = Date.now();
  }

  /** The time does not advance while no timer is set. */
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
      // An earlier callback may have cancelled this timer.
      if (this.#timers.delete(timer)) timer.callback();
    }
    if (this.#timers.size > 0) return;
    clearInterval(this.#turns);
    this.#turns = undefined;
  }
}
