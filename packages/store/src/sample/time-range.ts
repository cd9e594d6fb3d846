/**
 * A range of time, both ends included, in whole milliseconds since the Unix epoch. One that ends before it starts, or whose
 * ends are no numbers, holds nothing.
 */
export interface TimeRange {
  readonly startMs: number;
  readonly endMs: number;
}
