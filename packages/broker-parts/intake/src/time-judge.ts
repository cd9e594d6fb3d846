/** Decides on times that the clock does not allow: the clock of the broker may be wrong, and not the report. */
export interface TimeJudge {
  /** Called with the time of each report that the clock does not allow, and of one report in each batch. */
  heard(hostId: string, timestampMs: number): void;
  /** The time that ages are counted from, in milliseconds: the clock's, or an earlier one while the clock may be ahead. */
  readonly ageClockMs: number;
  /** Why reports from the future may be right, for people. They are then refused and may be sent again; if undefined, rejected. */
  readonly behind: string | undefined;
}
