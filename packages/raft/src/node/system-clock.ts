// biome-ignore-all lint/style/noRestrictedGlobals: no other module of this package uses the clock, which callers pass in
import type { Clock, Timer } from "./clock.ts";

/** The clock and the timers of this process. */
export const systemClock: Clock = {
  now: () => Date.now(),
  setTimeout(callback, delayMs): Timer {
    // Node would fire a timer with a longer delay immediately.
    const timer = setTimeout(callback, Math.min(delayMs, 2 ** 31 - 1));
    return { cancel: () => clearTimeout(timer) };
  },
  setImmediate(callback): Timer {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
};
