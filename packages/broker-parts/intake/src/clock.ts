/** A timer that was set. */
export interface Timer {
  cancel(): void;
}

/** The source of time; tests provide their own. */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number;
  /** Milliseconds since any instant, by a monotonic clock: it measures how long something takes. Default: `now`. */
  monotonicNow?(): number;
  /** Calls back once, after at least `delayMs`. */
  setTimeout(callback: () => void, delayMs: number): Timer;
}

/** What measures how long something takes: {@link Clock.monotonicNow}, where a clock has it. */
export function monotonicNow(clock: Clock): number {
  return clock.monotonicNow?.() ?? clock.now();
}
