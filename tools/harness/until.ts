import { setTimeout as delay } from "node:timers/promises";

/** Asks until it holds: Redis sends no event for it. @throws {Error} it does not within the time */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  withinMs = 60_000,
): Promise<void> {
  const endMs = performance.now() + withinMs;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`waited ${withinMs} ms for ${what}`);
    await delay(20);
  }
}
