import { parseDuration } from "@mon/promql/internal";

/** Prometheus requires the units of a duration in descending order, each at most once. */
const durationPattern = /^(?=\d)(?:\d+y)?(?:\d+w)?(?:\d+d)?(?:\d+h)?(?:\d+m)?(?:\d+s)?(?:\d+ms)?$/;

/** Returns the milliseconds of a duration as Prometheus's files write it, such as `1h30m`; undefined if it is invalid. */
export function parseStrictDuration(text: string): number | undefined {
  if (text === "0") return 0;
  return durationPattern.test(text) ? parseDuration(text) : undefined;
}
