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
  /** The sample's place in its report; absent when the whole report is rejected. */
  readonly sampleIndex?: number;
  readonly name: string;
  readonly reason: Reason;
  /** The field, as a path from the report. */
  readonly field: string;
  readonly message: string;
}

/** Faults found while a report was converted from another format, by the place of the sample, which is then ignored; −1 is the whole report. */
export type FoundFaults = ReadonlyMap<number, Fault>;
