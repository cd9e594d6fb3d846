import type { SeriesSamples } from "@mon/prometheus/formats";
import type { Selector } from "../selector.ts";
import type { TimeRange } from "./series-filters.ts";
import type { Totals } from "./totals.ts";

/** Stores or checks a step of an import. It may be called again for the same samples. */
export type TakeStep = (series: AsyncIterable<SeriesSamples>, totals: Totals) => Promise<void>;

/** A step that is complete. */
export interface Step {
  readonly totals: Totals;
  /** Where the next step begins. Its meaning is the source's. */
  readonly position: number;
  /** How much of the source lies before that, from 0 to 1. */
  readonly fraction: number;
}

/** What is known of a source before the import starts. */
export interface Survey {
  /** The samples that were read, and those that the broker would reject. */
  readonly totals: Totals;
  /** Whether the counts are extrapolated from a part. */
  readonly isEstimate: boolean;
}

/** Where an import reads from: files, or a server. */
export interface ImportSource {
  /** For people; without credentials. */
  readonly name: string;
  /** The series that the broker has afterwards, to compare counts; undefined if no selector describes them. */
  readonly selector: Selector | undefined;
  /** The position of the first step. */
  readonly start: number;
  /**
   * Reads at least the samples outside of the accepted range, or enough of them for an estimate.
   *
   * @param isWhole - whether the other samples are of interest, too
   */
  survey(accepted: TimeRange, isWhole: boolean, check: TakeStep): Promise<Survey>;
  /** Reads from a position to the end, in steps after which an import can resume. */
  steps(position: number, take: TakeStep): AsyncIterable<Step>;
  /** How much of the source is read, from 0 to 1, when the current step has read so many samples. */
  fractionAfter(stepSamples: number): number;
}
