/** A timer that was set. */
export interface Timer {
  cancel(): void;
}

/** Time, as all packages take it that get their clock by hand. */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number;
  /** Milliseconds since any instant, by a clock that cannot be set: it measures how long something takes. */
  monotonicNow(): number;
  /** Calls back once, after at least `delayMs`. */
  setTimeout(callback: () => void, delayMs: number): Timer;
  /** Calls back once, as soon as what is under way has been dealt with. */
  setImmediate(callback: () => void): Timer;
}

/** The longest that Node's timers wait, 24.8 days; a longer one would fire at once. */
const timerMsMax = 2 ** 31 - 1;

/** The machine's clock. Its timers wait as long as they are told. */
export const systemClock: Clock = {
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

/** The same for measuring how long things take: a monotonic clock, which cannot be set. */
export const steadyClock: Clock = { ...systemClock, now: () => performance.now() };
