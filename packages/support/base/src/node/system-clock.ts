import type { Clock, Timer } from "../clock.ts";

/** A clock that satisfies the clock interfaces of all packages of mon. */
export interface SystemClock extends Clock {
  monotonicNow(): number;
  /** Calls back once, in the next turn of the event loop, after pending I/O. */
  setImmediate(callback: () => void): Timer;
}

/** Node's maximum timer delay, 24.8 days. A longer timer would fire immediately. */
const timerMsMax = 2 ** 31 - 1;

/** The machine's clock. Its timers accept any delay, and keep the process alive. */
export const systemClock: SystemClock = {
  now: () => Date.now(),
  monotonicNow: () => performance.now(),
  setTimeout(callback, delayMs): Timer {
    let timer: NodeJS.Timeout;
    const wait = (leftMs: number): void => {
      const waitMs = Math.min(leftMs, timerMsMax);
      timer = setTimeout(() => (leftMs > waitMs ? wait(leftMs - waitMs) : callback()), waitMs);
    };
    wait(delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  setImmediate(callback): Timer {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
};

/** The machine's clock with a monotonic `now`, for code that only measures durations. */
export const steadyClock: SystemClock = { ...systemClock, now: () => performance.now() };
