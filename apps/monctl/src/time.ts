import { parseDuration as durationFrom } from "@mon/base/internal";
import { MonctlError } from "./errors.ts";

/**
 * Parses a duration such as `500ms`, `10s`, `1h30m` or `7d` into whole milliseconds.
 *
 * @param field - the name to use in the error, for example `--step`
 * @throws {MonctlError} MONCTL_USAGE if the string is not a positive duration
 */
export function parseDuration(text: string, field: string): number {
  const durationMs = durationFrom(text) ?? 0;
  if (durationMs > 0) return durationMs;
  throw new MonctlError("MONCTL_USAGE", `expected ${field} to be a duration above 0, got "${text}"`, {
    hint: "write it with a unit: 500ms, 10s, 5m, 1h30m, 7d",
  });
}

/** Formats a duration with its two largest units: `45ms`, `3.2s`, `4m 5s`, `2d 3h`. */
export function formatDuration(durationMs: number): string {
  if (durationMs < 1_000) return `${Math.round(durationMs)}ms`;
  if (durationMs < 10_000) return `${Math.floor(durationMs / 100) / 10}s`;
  const seconds = Math.floor(durationMs / 1_000);
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3_600) return pair(seconds, 60, "m", 1, "s");
  if (seconds < 86_400) return pair(seconds, 3_600, "h", 60, "m");
  return pair(seconds, 86_400, "d", 3_600, "h");
}

/** Formats a timestamp relative to now: `5s ago`, `in 3m`, or `never` for 0. */
export function formatAge(instantMs: number, nowMs: number): string {
  if (instantMs === 0) return "never";
  if (instantMs > nowMs) return `in ${formatDuration(instantMs - nowMs)}`;
  return `${formatDuration(nowMs - instantMs)} ago`;
}

/** Formats a timestamp as RFC 3339 in UTC with milliseconds. One outside the range of `Date` is printed as a number. */
export function formatInstant(instantMs: number): string {
  const date = new Date(instantMs);
  return Number.isNaN(date.getTime()) ? String(instantMs) : date.toISOString();
}

const niceStepsMs = [
  1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, 86_400,
].map((seconds) => seconds * 1_000);

/** Picks a round step, in milliseconds, that gives at most 240 values over a range; whole days beyond 240 days. */
export function autoStep(rangeMs: number): number {
  const least = rangeMs / 240;
  return niceStepsMs.find((stepMs) => stepMs >= least) ?? Math.ceil(least / 86_400_000) * 86_400_000;
}

function pair(seconds: number, large: number, largeUnit: string, small: number, smallUnit: string): string {
  const rest = Math.floor((seconds % large) / small);
  return rest === 0
    ? `${Math.floor(seconds / large)}${largeUnit}`
    : `${Math.floor(seconds / large)}${largeUnit} ${rest}${smallUnit}`;
}
