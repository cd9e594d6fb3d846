/** A callback that was scheduled. */
export interface Timer {
  /** Cancels the callback. Does nothing once it has run. */
  cancel(): void;
}

/** The source of time, injected so that tests can control it. */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number;
  /** Milliseconds of a monotonic clock, for measuring durations. Default: `now`. */
  monotonicNow?(): number;
  /** Calls back once, after at least `delayMs`. */
  setTimeout(callback: () => void, delayMs: number): Timer;
}

/** Returns {@link Clock.monotonicNow}, or `now` for a clock without it. */
export function monotonicNow(clock: Pick<Clock, "now" | "monotonicNow">): number {
  return clock.monotonicNow?.() ?? clock.now();
}
