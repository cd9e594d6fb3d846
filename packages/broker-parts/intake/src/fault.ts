import type { Reason } from "./reason.ts";

/** What is wrong with a sample. */
export interface SampleFault {
  readonly reason: Reason;
  /** The field, as a path from the sample. */
  readonly field: string;
  readonly message: string;
}

/** Why a report or one of its samples is rejected. */
export interface Fault {
  /** The sample's index in its report; absent when the whole report is rejected. */
  readonly sampleIndex?: number;
  readonly name: string;
  readonly reason: Reason;
  /** The field, as a path from the report. */
  readonly field: string;
  readonly message: string;
}

/**
 * Faults that were found while a report was converted from another format, by sample index. Those samples are rejected without
 * further checks. The key −1 means the whole report.
 */
export type FoundFaults = ReadonlyMap<number, Fault>;
