/**
 * Validates, cleans, deduplicates and batches reports, and writes them to a store. The package does no I/O of its own: the caller
 * provides the store, the clock and the options.
 */

export { BatchReader } from "./batch.ts";
export { Batcher, type BatcherOptions, defaultBatcherOptions } from "./batcher.ts";
export { ByteBudget, OverloadError, type RequestGate } from "./byte-budget.ts";
export { type Collision, Collisions } from "./collisions.ts";
export { columnRowsMin } from "./columns/row-range.ts";
export type { SampleTable } from "./columns/sample-table.ts";
export {
  areSameTimestamps,
  partsOf,
  type TablePart,
  tableSeriesBytesMax,
  timestampsKey,
} from "./columns/table-parts.ts";
export { createCounters, type IntakeCounters } from "./counters.ts";
export type { Fault } from "./fault.ts";
export { forwardedEpochOf } from "./forwarded-epochs.ts";
export type {
  HistogramFault,
  HistogramOutcome,
  HistogramRejection,
  HistogramSeries,
  SentHistogram,
} from "./histograms/histogram-series.ts";
export { hostLabelNames } from "./host-labels.ts";
export type { HostLookup } from "./instance-guard.ts";
export {
  Intake,
  type IntakeDeps,
  type IntakeOptions,
  type IntakeQueue,
  type IntakeRoutes,
} from "./intake.ts";
export { type LimitedSeries, LimitedSeriesLog } from "./limited-series.ts";
export {
  type DescribeMetrics,
  familyName,
  type MetricMetadata,
  type MetricType,
  metricTypes,
} from "./metric-metadata.ts";
export type { Outcome } from "./outcome.ts";
export type { PlainLabel, PlainReport, PlainSample } from "./plain-report.ts";
export { prometheusLabel, prometheusName } from "./prometheus-name.ts";
export type { ProtocolIntake, ProtocolOptions, SubmitOptions } from "./protocol-intake.ts";
export type { Reason, Rejection } from "./reason.ts";
export type {
  CheckedSender,
  RejectionDetail,
  RejectionEntry,
  Sender,
  SenderLink,
} from "./rejection-entry.ts";
export { RejectionLog } from "./rejection-log.ts";
export { defaultRules, type IntakeRules, matchesGlob } from "./rules.ts";
export type { SlotReport } from "./slots/slot-report.ts";
export { storedOf } from "./stored-fragments.ts";
export type { TimeJudge } from "./time-judge.ts";
