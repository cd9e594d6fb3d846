import { setTimeout as delay } from "node:timers/promises";

/** Polls until a condition holds, where no event reports it. @throws {Error} when it does not within the time */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  withinMs = 60_000,
): Promise<void> {
  const endMs = performance.now() + withinMs;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`waited ${withinMs} ms for ${what}`);
    await delay(10);
  }
}
