import type { Clock as BaseClock, Random } from "@mon/base/internal";
import { systemClock as baseClock } from "@mon/base/node";

/** A callback that was scheduled. */
export interface Timer {
  /** Cancels the callback. Does nothing once it has run. */
  clear(): void;
}

/** The source of time. It differs from that of `@mon/base` only in the name of its timers' method, which is public API. */
export interface Clock extends Omit<BaseClock, "setTimeout"> {
  /** Calls `fire` once, `ms` milliseconds from now. */
  setTimeout(fire: () => void, ms: number): Timer;
}

/** The system clock. Its timers keep the process alive, because a running client may have reports to send. */
export const systemClock: Clock = {
  now: baseClock.now,
  monotonicNow: baseClock.monotonicNow,
  setTimeout: (fire, ms) => ({ clear: baseClock.setTimeout(fire, ms).cancel }),
};

/** `Math.random`, which is good enough to spread reconnects. */
export const systemRandom: Random = { next: () => Math.random() };

/** Waits, at most until the signal is aborted. */
export async function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = clock.setTimeout(resolve, ms);
  const onAbort = (): void => resolve();
  signal.addEventListener("abort", onAbort, { once: true });
  if (signal.aborted) resolve();
  await promise;
  timer.clear();
  signal.removeEventListener("abort", onAbort);
}
