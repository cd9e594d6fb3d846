import type { Labels } from "@mon/promql";
import type { Route } from "./route.ts";

/**
 * Returns whether an alert is the starter rules' watchdog, which always fires. With a file that was not written for it, it would notify
 * people or inhibit other alerts forever.
 */
export function isWatchdog(labels: Labels): boolean {
  return labels.get("alertname") === "MonWatchdog";
}

/** Returns whether a route or one above it selects a watchdog. A matcher that excludes one does not count. */
export function isForWatchdog({ key }: Route): boolean {
  return /[^!]=~?"[^"]*Watchdog/.test(key);
}
