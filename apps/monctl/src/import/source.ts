import type { SeriesSamples } from "@mon/prometheus/formats";
import type { Selector } from "../selector.ts";
import type { TimeRange } from "./series-filters.ts";
import type { Totals } from "./totals.ts";

/** Stores the samples of one step of an import, or only checks them. It may be called again for the same samples. */
export type TakeStep = (series: AsyncIterable<SeriesSamples>, totals: Totals) => Promise<void>;

/** A completed step of an import. */
export interface Step {
  readonly totals: Totals;
  /** Where the next step begins. Each source defines the unit. */
  readonly position: number;
  /** The fraction of the source before `position`, from 0 to 1. */
  readonly fraction: number;
}

/** The result of checking a source before the import starts. */
export interface Survey {
  /** The samples that were read, and those that the broker would reject. */
  readonly totals: Totals;
  /** Whether the counts are extrapolated from a part. */
  readonly isEstimate: boolean;
}

/** Where an import reads from: files, or a server. */
export interface ImportSource {
  /** The name to show in messages. It has no credentials. */
  readonly name: string;
  /** Selects the imported series, for comparing counts afterwards; undefined if no selector describes them. */
  readonly selector: Selector | undefined;
  /** The position of the first step. */
  readonly start: number;
  /**
   * Checks the source before the import. It reads at least the samples outside the accepted range, or enough for an estimate.
   *
   * @param isWhole - whether to count the samples inside the accepted range too
   */
  survey(accepted: TimeRange, isWhole: boolean, check: TakeStep): Promise<Survey>;
  /** Reads from a position to the end, in steps after which an import can resume. */
  steps(position: number, take: TakeStep): AsyncIterable<Step>;
  /** Returns the fraction of the source that has been read, from 0 to 1, once the current step has read `stepSamples`. */
  fractionAfter(stepSamples: number): number;
}
