import { type Clock, sleep } from "@mon/base/internal";

/** Waits, unless the signal fires first. */
export function pause(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  // Only the signal rejects a sleep.
  return sleep(clock, delayMs, signal).catch(() => {});
}
