/**
 * Helps to decide on timestamps outside the accepted window, for cases in which the broker's clock is wrong and the report is
 * right.
 */
export interface TimeJudge {
  /** Called with the timestamp of each report outside the window, and of at least one accepted report in each batch. */
  heard(hostId: string, timestampMs: number): void;
  /** The time from which a report's age is measured, in milliseconds: now, or an earlier time while the clock may be ahead. */
  readonly ageClockMs: number;
  /**
   * A human-readable reason why the clock may be behind. While it is set, reports from the future are refused and may be retried.
   * While it is undefined, they are rejected.
   */
  readonly behind: string | undefined;
}
