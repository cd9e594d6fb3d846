interface Scheduled {
  atMs: number;
  readonly callback: () => void;
}

/** A timer of the virtual clock. Most packages cancel their timers, and the client clears them. */
export interface VirtualTimer {
  cancel(): void;
  clear(): void;
}

/** A clock that stands still until it is moved. Timers that are due at the same time fire in the order in which they were set. */
export class VirtualClock {
  /** The speed of the monotonic clock. At speeds other than 1 it returns fractional values, as a real one does. */
  pace = 1;
  #nowMs: number;
  #upMs = 0;
  readonly #timers = new Set<Scheduled>();

  constructor(nowMs = 1_767_225_600_000) {
    this.#nowMs = nowMs;
  }

  now(): number {
    return this.#nowMs;
  }

  monotonicNow(): number {
    return this.#upMs * this.pace;
  }

  /** The number of timers that are set. */
  get timers(): number {
    return this.#timers.size;
  }

  /** When the next timer is due. */
  get nextMs(): number | undefined {
    return this.#next(Number.POSITIVE_INFINITY)?.atMs;
  }

  setTimeout(callback: () => void, delayMs: number): VirtualTimer {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    const cancel = (): void => void this.#timers.delete(timer);
    return { cancel, clear: cancel };
  }

  setImmediate(callback: () => void): { cancel(): void } {
    return this.setTimeout(callback, 0);
  }

  /** Sets the wall clock, as an operator would: timers still fire after their delay. */
  set(nowMs: number): void {
    for (const timer of this.#timers) timer.atMs += nowMs - this.#nowMs;
    this.#nowMs = nowMs;
  }

  /** Moves time on, fires the timers that become due, and lets promises settle after each. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    while (this.#fireNext(endMs)) await settle();
    this.#moveTo(endMs);
  }

  /** Moves time on and fires the timers that become due, without waiting for promises. */
  advanceSync(ms: number): void {
    const endMs = this.#nowMs + ms;
    while (this.#fireNext(endMs));
    this.#moveTo(endMs);
  }

  /** Moves time on at once, and then fires the timers that are overdue, without waiting for promises. */
  jump(ms: number): void {
    this.#moveTo(this.#nowMs + ms);
    this.advanceSync(0);
  }

  /** Runs what is due now, and what that makes due, until nothing is. */
  async settle(): Promise<void> {
    await settle();
    await this.advance(0);
  }

  /** Moves time on at once, as for a process that was paused, and then runs what is overdue. */
  async stall(ms: number): Promise<void> {
    this.#moveTo(this.#nowMs + ms);
    await this.settle();
  }

  /** Moves time on until a condition holds. @throws {Error} when it does not within a minute */
  async until(condition: () => boolean): Promise<void> {
    for (let waitedMs = 0; !condition(); waitedMs += 10) {
      if (waitedMs > 60_000) throw new Error("expected the condition to hold within a minute");
      await this.settle();
      await this.advance(10);
    }
  }

  /** @returns whether a timer was due by then */
  #fireNext(untilMs: number): boolean {
    const timer = this.#next(untilMs);
    if (timer === undefined) return false;
    this.#timers.delete(timer);
    this.#moveTo(timer.atMs);
    timer.callback();
    return true;
  }

  #next(untilMs: number): Scheduled | undefined {
    let next: Scheduled | undefined;
    for (const timer of this.#timers)
      if (timer.atMs <= untilMs && (next === undefined || timer.atMs < next.atMs)) next = timer;
    return next;
  }

  #moveTo(nowMs: number): void {
    const stepMs = Math.max(0, nowMs - this.#nowMs);
    this.#upMs += stepMs;
    this.#nowMs += stepMs;
  }
}

/** Lets every promise that can settle do so. */
export function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
