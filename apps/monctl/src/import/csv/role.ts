/**
 * The role of a CSV column.
 *
 * - `series`: a metric's name, which may be followed by labels in braces.
 * - `prefix`: the first part of a metric's name, such as a measurement of InfluxDB.
 * - `nanoseconds`: the fraction of a second that is added to the time.
 * - `labels`: several labels.
 * - `host`, `kind`, `nan`: the columns of these names that `monctl export` writes.
 * - `undecided`: becomes `value` if its cells turn out to be numbers, and `label` otherwise.
 */
export type Role =
  | "time"
  | "nanoseconds"
  | "prefix"
  | "value"
  | "series"
  | "labels"
  | "label"
  | "host"
  | "kind"
  | "nan"
  | "ignored"
  | "undecided";
