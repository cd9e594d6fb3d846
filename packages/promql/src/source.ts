import type { Reduction } from "@mon/store";
import type { Labels } from "./labels.ts";
import type { LabelMatcher } from "./syntax/expression.ts";

/** Which samples a query reads. */
export interface SelectRequest {
  /** All must hold. */
  readonly matchers: readonly LabelMatcher[];
  /** Only samples after this instant, in milliseconds since the Unix epoch. */
  readonly afterMs: number;
  /** Only samples up to this instant, included. */
  readonly untilMs: number;
  /** Whether only the last of these samples is needed of each series; more do no harm. */
  readonly lastOnly: boolean;
  /** Lets the source leave out samples; one that ignores it is right, too. */
  readonly reduction?: Reduction | undefined;
  readonly signal?: AbortSignal;
}

/** The samples of a series. */
export interface SeriesSamples {
  readonly labels: Labels;
  /** Whole milliseconds since the Unix epoch, rising, no instant twice. */
  readonly timestampsMs: Float64Array;
  /** Prometheus's stale marker, by its bits, ends a series until its next sample. */
  readonly values: Float64Array;
  /** After a reduction: by entry, how many samples were left out before it. */
  readonly skipped?: Float64Array | undefined;
}

/** How much a selector reads. */
export interface SelectEstimate {
  readonly series: number;
  /** Some of them. */
  readonly examples?: readonly Labels[];
  /** Estimated; undefined where the source cannot tell. */
  readonly samples: number | undefined;
}

/** Where the samples of a query come from. */
export interface SeriesSource {
  /**
   * The series that match and have samples, each once and whole, some of them at a time: what is read next may wait until the
   * last batch was used. The engine changes nothing of a batch.
   */
  select(request: SelectRequest): AsyncIterable<readonly SeriesSamples[]>;
  /** What {@link SeriesSource.select} would read, without reading samples. */
  estimate?(request: SelectRequest): Promise<SelectEstimate>;
}
