import type { Clock } from "@mon/client";

/** The clock of a client on a host whose time is wrong. @param offsetMs - how far ahead it is now */
export function offsetClock(offsetMs: () => number): Clock {
  return {
    now: () => Date.now() + offsetMs(),
    setTimeout(callback, delayMs) {
      const timer = setTimeout(callback, delayMs);
      return { clear: () => clearTimeout(timer) };
    },
  };
}
