import type { MemoryAccount, Reduction } from "@mon/store";
import type { HistogramRun } from "./histogram/run.ts";
import type { Labels } from "./labels.ts";
import type { LabelMatcher } from "./syntax/expression.ts";

/** Which samples a query reads. */
export interface SelectRequest {
  /** A series must satisfy all matchers. */
  readonly matchers: readonly LabelMatcher[];
  /** Exclusive start of the time range, in milliseconds since the Unix epoch. */
  readonly afterMs: number;
  /** Inclusive end of the time range. */
  readonly untilMs: number;
  /** A hint that only the last sample of each series is needed. The source may return more. */
  readonly lastOnly: boolean;
  /** A hint that native histograms are not needed. The source may return them. */
  readonly floatsOnly?: boolean | undefined;
  /**
   * Allows the source to omit samples that the query's windows do not need. The source may ignore it, and must do so for a series
   * that has histograms.
   */
  readonly reduction?: Reduction | undefined;
  /** The account for the memory that the source holds while it reads. */
  readonly memory?: MemoryAccount | undefined;
  /** Adds a warning to the result of the query, for example about samples that the source had to omit. */
  readonly warn?: ((message: string) => void) | undefined;
  readonly signal?: AbortSignal;
}

/** The samples of a series. */
export interface SeriesSamples {
  readonly labels: Labels;
  /** Integer milliseconds since the Unix epoch, strictly ascending. */
  readonly timestampsMs: Float64Array;
  /** The sample values. Prometheus's stale marker, a special NaN, ends the series until its next sample. */
  readonly values: Float64Array;
  /** Set after a reduction: for each entry, the number of samples omitted before it. */
  readonly skipped?: Float64Array | undefined;
  /**
   * The native histograms of the series, in order of time. Their timestamps differ from those in `timestampsMs`. A stale marker in
   * `values` also ends a series of histograms.
   */
  readonly histograms?: readonly HistogramRun[] | undefined;
}

/** How much a selector reads. */
export interface SelectEstimate {
  readonly series: number;
  /** The labels of some of the matching series. */
  readonly examples?: readonly Labels[];
  /** The estimated number of samples, or undefined if the source cannot estimate it. */
  readonly samples: number | undefined;
}

/** Where the samples of a query come from. */
export interface SeriesSource {
  /**
   * Yields the matching series that have samples, in batches. Each series appears once, with all its samples. The source
   * may delay reading a batch until the previous one is consumed. The engine does not modify batches.
   */
  select(request: SelectRequest): AsyncIterable<readonly SeriesSamples[]>;
  /**
   * Like {@link SeriesSource.select}, but the source may overwrite the samples of a batch once the next one is requested. The engine
   * prefers this method wherever it does not keep samples.
   */
  lend?(request: SelectRequest): AsyncIterable<readonly SeriesSamples[]>;
  /** Estimates what {@link SeriesSource.select} would read, without reading samples. */
  estimate?(request: SelectRequest): Promise<SelectEstimate>;
}
