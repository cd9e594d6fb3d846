import type { ReadBatch } from "./batch.ts";
import type { HistogramOutcome } from "./histograms/histogram-series.ts";
import type { Outcome } from "./outcome.ts";
import { isReason, type Reason } from "./reason.ts";

/** Monotonic counters of what an intake has processed since it was created. */
export interface IntakeCounters {
  /** Batches that were completed, with any outcome. */
  batches: number;
  /** Reports stored, repeats included. */
  reports: number;
  /** Samples stored, repeats included. */
  samples: number;
  /** Duplicate reports that needed no write of their own. */
  reportsRepeated: number;
  /** Reports that were refused with a retryable error. */
  reportsRefused: number;
  /** Reports whose timestamp was not in milliseconds and was converted. */
  timestampsConverted: number;
  /** Rejections by reason. */
  readonly rejections: Map<Reason, number>;
}

/** Creates counters that are all zero. */
export function createCounters(): IntakeCounters {
  return {
    batches: 0,
    reports: 0,
    samples: 0,
    reportsRepeated: 0,
    reportsRefused: 0,
    timestampsConverted: 0,
    rejections: new Map(),
  };
}

/** Adds the outcome of a batch to the counters. */
export function countOutcome(
  counters: IntakeCounters,
  { timestampsConverted }: Pick<ReadBatch, "timestampsConverted">,
  { reportsStored, samplesStored, refusals, rejections }: Outcome,
): void {
  counters.batches++;
  counters.reports += reportsStored;
  counters.samples += samplesStored;
  counters.reportsRefused += refusals.length;
  counters.timestampsConverted += timestampsConverted;
  for (const { reason } of rejections)
    counters.rejections.set(reason, (counters.rejections.get(reason) ?? 0) + 1);
}

/** Adds the outcome of native histograms to the counters. Each counts as one sample. */
export function countHistograms(
  counters: IntakeCounters,
  { stored, rejections, refusal }: HistogramOutcome,
): void {
  counters.batches++;
  counters.samples += stored;
  if (refusal !== undefined) counters.reportsRefused++;
  for (const { reason } of rejections)
    if (isReason(reason)) counters.rejections.set(reason, (counters.rejections.get(reason) ?? 0) + 1);
}
