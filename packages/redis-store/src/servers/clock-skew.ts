/** The largest difference between two clocks that is tolerated, in milliseconds (R11). */
export const clockSkewMsMax = 30_000;

/** Converts the reply to TIME to milliseconds since the Unix epoch. */
export function instantOfTime([seconds, microseconds]: readonly unknown[]): number {
  return Number(seconds) * 1_000 + Math.floor(Number(microseconds) / 1_000);
}

/**
 * Returns how far a server's clock is ahead of the local clock, in milliseconds; negative if it is behind. A server time within
 * the request's round trip counts as no skew, so a slow response is not stale for a wrong clock.
 *
 * @param beganMs - the local time at which the request was sent
 * @param endedMs - the local time at which the response arrived
 */
export function clockSkewOf(serverMs: number, beganMs: number, endedMs: number): number {
  return serverMs - Math.min(Math.max(serverMs, beganMs), endedMs);
}

/** Returns the median of several clock skews, ordered by magnitude; undefined if there are none. */
export function commonClockSkew(skewsMs: readonly number[]): number | undefined {
  return skewsMs.toSorted((a, b) => Math.abs(a) - Math.abs(b))[(skewsMs.length - 1) >> 1];
}

/** Formats a skew for a message: `12 s ahead of`, `3600 s behind`. */
export function describeSkew(skewMs: number): string {
  return `${Math.round(Math.abs(skewMs) / 1_000)} s ${skewMs > 0 ? "ahead of" : "behind"}`;
}
