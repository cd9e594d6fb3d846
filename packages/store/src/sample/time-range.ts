/**
 * A range of time, both ends included, in whole milliseconds since the Unix epoch. One that ends before it starts, or whose
 * ends are no numbers, holds nothing.
 */
export interface TimeRange {
  readonly startMs: number;
  readonly endMs: number;
}

/** All times that a `Date` can hold. No sample lies outside of it. */
export const allTime: TimeRange = Object.freeze({ startMs: -8.64e15, endMs: 8.64e15 });
