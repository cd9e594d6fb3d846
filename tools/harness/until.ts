import { setTimeout as delay } from "node:timers/promises";

/** Polls until a condition holds, where no event reports it. @throws {Error} when it does not within the time */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  withinMs = 60_000,
): Promise<void> {
  const startMs = performance.now();
  while (!(await holds())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > withinMs) throw new Error(`waited ${withinMs} ms for ${what}`);
    // Most conditions send requests, so frequent polls would slow the processes that the test waits for.
    await delay(Math.min(10 + waitedMs / 8, 250));
  }
}
