import type { SeriesDictionary } from "@mon/store/internal";
import type { AnyReport } from "./batch.ts";
import type { SampleTable } from "./columns/sample-table.ts";
import type { IntakeCounters } from "./counters.ts";
import type { HistogramOutcome, HistogramSeries } from "./histograms/histogram-series.ts";
import type { Outcome } from "./outcome.ts";
import type { CheckedSender } from "./rejection-entry.ts";
import type { IntakeRules } from "./rules.ts";
import type { TimeJudge } from "./time-judge.ts";

/** How the intake treats the batches of one protocol. */
export interface ProtocolOptions {
  /** The rules that the protocol overrides. All others follow the configuration. Protocols with the same object share a cache. */
  readonly rules?: Partial<IntakeRules>;
  /** Whether the intake's counters, on which alerts are based, include the batches. By default they do, except for history. */
  readonly isCounted?: boolean;
  /** Counters of this protocol alone. */
  readonly counters?: IntakeCounters;
  /** Returns the judge for the timestamps of the sender at an address. The default is `IntakeDeps.judge`. */
  readonly judgeOf?: (address: string) => TimeJudge;
  /** Whether the samples are imported. They then count neither as a sign of life of their host nor as evidence about the clock. */
  readonly isHistory?: boolean;
  /** Whether batches are only validated, and neither stored nor counted. Only a store can apply the limits on series. */
  readonly isDryRun?: boolean;
}

/** Describes the sender of one batch. */
export interface SubmitOptions {
  /** Whether the sender may report for a host. By default it may report for all hosts. */
  readonly mayReportFor?: ((hostId: string) => boolean) | undefined;
  /** Whether the sender accepts that reports are only queued. Without a queue they are stored. Default false. */
  readonly mayQueue?: boolean | undefined;
  /** Judges the timestamps of this sender. The default is that of the protocol. */
  readonly judge?: TimeJudge | undefined;
  /** Set if another broker has forwarded the batch: the epoch of its ring at that time. */
  readonly forwardedEpoch?: number | undefined;
  /** The name under which the log records what is refused, rejected or marked. */
  readonly sender?: CheckedSender | undefined;
}

/**
 * The entry to the intake, with a function for each form of samples. None of them rejects: errors are in the outcome. The caller must
 * limit how much is in flight, and must not change its input until the outcome has arrived.
 */
export interface ProtocolIntake {
  /** Stores reports. An encoded `mon.v1.Report`, a plain report and a report of slots are treated the same. */
  readonly submit: (reports: readonly AnyReport[], options?: SubmitOptions) => Promise<Outcome>;
  /**
   * Like `submit` with a report for each row of each table, but old samples stay columns where that gives the same result. The caller
   * must bound the size of the tables, and a table must not have more series than a batch may have samples.
   */
  readonly submitTables: (tables: readonly SampleTable[], options?: SubmitOptions) => Promise<Outcome>;
  /** Stores or rejects each native histogram as a whole. The rules for values do not apply to them. */
  readonly submitHistograms: (
    series: readonly HistogramSeries[],
    options?: SubmitOptions,
  ) => Promise<HistogramOutcome>;
  /** Returns the dictionary in which to look up the slots of a host's series, if it has one. */
  readonly dictionaryOf: (hostId: string, timestampMs: number) => SeriesDictionary | undefined;
}
