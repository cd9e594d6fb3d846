/**
 * Validates, cleans, deduplicates and batches reports, and writes them to a store. The package does no I/O of its own: the caller
 * provides the store, the clock and the options.
 *
 * @packageDocumentation
 */

export { BatchReader, type ReadBatch } from "./batch.ts";
export {
  Batcher,
  type BatcherOptions,
  defaultBatcherOptions,
  type Write,
} from "./batcher.ts";
export { ByteBudget } from "./byte-budget.ts";
export { type Collision, Collisions } from "./collisions.ts";
export type { SampleTable } from "./columns/sample-table.ts";
export { createCounters, type IntakeCounters } from "./counters.ts";
export type { Fault, FoundFaults } from "./fault.ts";
export type {
  HistogramFault,
  HistogramOutcome,
  HistogramRejection,
  HistogramSeries,
  SentHistogram,
} from "./histograms/histogram-series.ts";
export { HostNames, hostLabelNames } from "./host-names.ts";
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
export type { Outcome, Refusal } from "./outcome.ts";
export type { PlainLabel, PlainReport, PlainSample, PlainText, TextRange } from "./plain-report.ts";
export { type OpenTelemetryMetric, prometheusLabel, prometheusName } from "./prometheus-name.ts";
export type { ProtocolIntake, ProtocolOptions, SubmitOptions } from "./protocol-intake.ts";
export type { Reason, Rejection } from "./reason.ts";
export type { CheckedSender, RejectionDetail, RejectionEntry, Sender } from "./rejection-entry.ts";
export { RejectionLog } from "./rejection-log.ts";
export {
  defaultRules,
  type IntakeRules,
  matchesGlob,
  type NamePolicy,
  type NonFinitePolicy,
  type RangeAction,
  type RangeRule,
  type UnitRule,
} from "./rules.ts";
export { storedOf } from "./stored-fragments.ts";
export type { TimeJudge } from "./time-judge.ts";
export type { PendingWrite } from "./write-queue.ts";
