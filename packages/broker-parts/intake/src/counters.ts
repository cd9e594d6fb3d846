import type { ReadBatch } from "./batch.ts";
import type { Outcome } from "./outcome.ts";
import type { Reason } from "./reason.ts";

/** What an intake has done since it was made. Numbers only rise. */
export interface IntakeCounters {
  /** Batches that got an outcome. */
  batches: number;
  /** Reports stored, repeats included. */
  reports: number;
  /** Samples stored, repeats included. */
  samples: number;
  /** Reports that were answered without a write of their own. */
  reportsRepeated: number;
  /** Reports refused for now. */
  reportsRefused: number;
  /** Reports whose time came in another unit. */
  timestampsConverted: number;
  /** Rejections by reason. */
  readonly rejections: Map<Reason, number>;
}

/** Counters at zero. */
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

/** Counts a batch that got its outcome. */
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
