/**
 * A time range that includes both ends, in whole milliseconds since the Unix epoch. It is empty if it ends before it starts, or
 * if an end is NaN.
 */
export interface TimeRange {
  readonly startMs: number;
  readonly endMs: number;
}

/** All times that a `Date` can hold. No sample lies outside of it. */
export const allTime: TimeRange = Object.freeze({ startMs: -8.64e15, endMs: 8.64e15 });
