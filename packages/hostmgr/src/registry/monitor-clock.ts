import { type Clock, monotonicNow } from "@mon/base/internal";

/** A drift of at least this many milliseconds from the monotonic clock counts as a step of the wall clock. */
const stepMsMin = 1_000;

/** Converts between wall-clock time, which hosts and callers use, and monotonic time, which measures all durations. */
export class MonitorClock {
  readonly #clock: Clock;
  /** The wall clock minus the monotonic clock, as of the last step. */
  #offsetMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = this.now() - this.monotonicNow();
  }

  now(): number {
    return this.#clock.now();
  }

  monotonicNow(): number {
    return monotonicNow(this.#clock);
  }

  /** Converts a monotonic time to whole milliseconds since the Unix epoch. */
  toWall(atMs: number): number {
    return Math.round(this.now() - (this.monotonicNow() - atMs));
  }

  /** Converts a time of the wall clock to a monotonic one. A time in the future counts as now. */
  toMonotonic(wallMs: number): number {
    const agoMs = Math.max(0, this.now() - wallMs);
    return this.monotonicNow() - agoMs;
  }

  /** Returns the size of the wall clock's step since the last one that was returned, or undefined if there was none. */
  takeStep(): number | undefined {
    const offsetMs = this.now() - this.monotonicNow();
    const byMs = offsetMs - this.#offsetMs;
    if (Math.abs(byMs) < stepMsMin) return undefined;
    this.#offsetMs = offsetMs;
    return byMs;
  }
}
