const reasons = [
  "host_id_missing",
  "host_id_invalid",
  "timestamp_missing",
  "timestamp_too_old",
  "timestamp_too_new",
  "samples_missing",
  "too_many_samples",
  "malformed",
  "name_invalid",
  "name_too_long",
  "too_many_labels",
  "label_name_invalid",
  "label_value_invalid",
  "label_duplicate",
  "value_nan",
  "value_infinite",
  "value_out_of_range",
  "duplicate_series",
  "series_limit",
  "kind_invalid",
  "host_not_allowed",
  "field_invalid",
  "value_conflict",
  "memory_limit",
] as const;

/** Why something is rejected: the names of `mon.v1.Reason` in lower case. */
export type Reason = (typeof reasons)[number];

/** Whether a cause is one that an outcome can name. */
export function isReason(cause: string): cause is Reason {
  return reasons.some((reason) => reason === cause);
}

/** A report or sample that will never be accepted, and why. */
export interface Rejection {
  /** The report's index in the batch. */
  readonly reportIndex: number;
  /** The row within a report that has columns. The outcomes that senders get never have it. */
  readonly row?: number;
  /** The sample's index in its report; absent when the whole report is rejected. */
  readonly sampleIndex?: number;
  /** The host id as sent, truncated to 128 characters. */
  readonly hostId: string;
  /** The metric name as sent, truncated to 128 characters; empty when the whole report is rejected. */
  readonly name: string;
  readonly reason: Reason;
  /** The offending field, as a path from the batch: `reports[3].samples[0].labels[2].value`. */
  readonly field: string;
  /** A human-readable explanation. */
  readonly message: string;
}
