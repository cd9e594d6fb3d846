import { type Labels, mergeSeries } from "@mon/promql";
import type { HistogramRun } from "@mon/promql/histograms";
import { hostLabels, type JoinedRun, joinParts, mixedWarning, valueCountOf } from "@mon/promql/internal";
import type { QueryView } from "@mon/query";
import type { SeriesSelection } from "@mon/query-node";
import { type Series, seriesKey, type TimeRange } from "@mon/store";
import { isHistogramPart, type MemoryAccount } from "@mon/store/internal";
import { type ExportPart, planExport } from "./export-plan.ts";

/** Samples of one series. */
export interface ExportedSeries {
  readonly hostId: string;
  /** The series as it is stored. */
  readonly series: Series;
  /** Its labels as PromQL shows them. */
  readonly labels: Labels;
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  readonly histograms?: readonly HistogramRun[] | undefined;
}

/** What an {@link ExportReader} reads. */
export interface ExportRead {
  readonly selection: SeriesSelection;
  readonly range: TimeRange;
  /** The range that holds nearly all samples: from the retention cutoff until now. Time outside it is not split into windows. */
  readonly kept: TimeRange;
  /** Whether series with equal labels become one, whichever hosts they are stored under. */
  readonly mergesHosts: boolean;
  /** Called once with each reason why samples are missing. It may throw, which ends the read. */
  readonly onMissing: (reason: string) => void;
  /** Is charged for the plan. Each read has an account of its own. */
  readonly memory?: MemoryAccount | undefined;
  readonly signal: AbortSignal;
  /** The number of samples at which a section ends; by default 500,000. A window reads twice as many. */
  readonly sectionSamples?: number | undefined;
}

/** Windows are sized for this interval between samples, and shortened when a part turns out to have more. */
const assumedIntervalMs = 10_000;
/** The fixed overhead of a series, expressed in samples. */
const samplesPerSeries = 50;
/** Maximum number of reasons for missing data that are reported. */
const reasonsMax = 100;

/**
 * Reads any amount of history in bounded memory. It reads each part of the plan in windows of time, which are sized so that the largest
 * host has about a million samples in one, and gathers the samples into sections.
 */
export class ExportReader {
  /** The samples in the sections so far. */
  samples = 0;
  /** The estimated share that has been read, from 0 to 1. */
  progress = 0;
  readonly #view: QueryView;
  readonly #read: ExportRead;
  readonly #sectionSamples: number;
  readonly #reported = new Set<string>();
  /** The pieces of each series of the next section. */
  #pieces = new Map<string, ExportedSeries[]>();
  #size = 0;

  constructor(view: QueryView, read: ExportRead) {
    this.#view = view;
    this.#read = read;
    this.#sectionSamples = read.sectionSamples ?? 500_000;
  }

  /** Yields sections, in which each series occurs once. A series may continue in later sections, with later samples. */
  async *sections(): AsyncGenerator<ExportedSeries[]> {
    for await (const part of planExport(this.#view, this.#read.selection, this.#read))
      yield* this.#readPart(part);
    if (this.#pieces.size > 0) yield this.#takeSection();
  }

  async *#readPart(part: ExportPart): AsyncGenerator<ExportedSeries[]> {
    const { range, kept } = this.#read;
    const firstMs = Math.max(range.startMs, kept.startMs);
    const lastMs = Math.min(range.endMs, kept.endMs);
    const windowSamples = 2 * this.#sectionSamples;
    const lengthMsMax = Math.ceil((windowSamples * assumedIntervalMs) / part.seriesHeld);
    const progressBefore = this.progress;
    let lengthMs = lengthMsMax;
    let wasEmpty = false;
    let dataFromMs: number | undefined;
    for (let startMs = range.startMs; startMs <= range.endMs; ) {
      const fromMs = Math.max(startMs, firstMs);
      const rest = { startMs: fromMs, endMs: lastMs };
      let emptyMs = await this.#silentLengthMs(part, rest);
      if (wasEmpty && emptyMs < lengthMs) emptyMs = await this.#emptyLengthMs(part, rest, lengthMs);
      const nextMs = fromMs + emptyMs + lengthMs;
      const endMs = nextMs > lastMs ? range.endMs : nextMs - 1;
      const held: number = yield* this.#readWindow(part, { startMs, endMs });
      wasEmpty = held === 0;
      lengthMs = Math.min(Math.ceil(lengthMs * Math.min(2, windowSamples / held)), lengthMsMax);
      startMs = endMs + 1;
      if (!wasEmpty) dataFromMs ??= fromMs + emptyMs;
      const doneMs = nextMs - (dataFromMs ?? nextMs);
      this.progress =
        progressBefore + part.share * (nextMs > lastMs ? 1 : doneMs / (doneMs + lastMs - nextMs + 1));
    }
  }

  /** Returns the length of the leading part of a range in which the part's hosts have no samples; 0 if the store cannot tell. */
  async #silentLengthMs({ hostIds }: ExportPart, range: TimeRange): Promise<number> {
    const nextMs = await this.#view.nextSampleMs({
      range,
      signal: this.#read.signal,
      ...(hostIds && { hostIds }),
    });
    return Math.max(0, Math.min(nextMs ?? range.startMs, range.endMs) - range.startMs);
  }

  /**
   * Returns the length of the leading part of a range in which the index has no series. That part is still read, as it may be
   * damaged.
   */
  async #emptyLengthMs(
    { selection, hostIds }: ExportPart,
    range: TimeRange,
    stepMs: number,
  ): Promise<number> {
    let startMs = range.startMs;
    for (let lengthMs = stepMs; startMs <= range.endMs; lengthMs *= 2) {
      const scope = { range: { startMs, endMs: startMs + lengthMs - 1 }, signal: this.#read.signal };
      const hosts = selection.list(this.#view, { ...scope, ...(hostIds && { hostIds }) });
      const { done } = await hosts.next();
      await hosts.return(undefined);
      if (!done) break;
      startMs += lengthMs;
    }
    return startMs - range.startMs;
  }

  /** @returns the most samples that had to be held at a time */
  async *#readWindow(part: ExportPart, range: TimeRange): AsyncGenerator<ExportedSeries[], number> {
    const { selection, hostIds, skippedNames, isMerged } = part;
    const { signal } = this.#read;
    let held = 0;
    for (const { matchers, isRepeat } of selection.branches) {
      const selector = { matchers, range, signal, ...(hostIds && { hostIds }) };
      for await (const { hostId, runs, missing } of this.#view.select(selector)) {
        this.#report(missing);
        let samples = 0;
        const whole: Iterable<JoinedRun> = runs.some(({ series }) => isHistogramPart(series))
          ? joinParts(runs)
          : runs;
        for (const run of whole) {
          const { series, timestampsMs, values, histograms } = run;
          if (run.mixed) this.#report([mixedWarning(run)]);
          const count = valueCountOf(run);
          samples += count;
          if (count === 0 || skippedNames.has(series.name) || isRepeat?.(hostId, series)) continue;
          this.#add({ hostId, series, labels: hostLabels(hostId, series), timestampsMs, values, histograms });
        }
        held = isMerged ? held + samples : Math.max(held, samples);
        if (!isMerged && this.#size >= this.#sectionSamples) yield this.#takeSection();
      }
      this.#report(this.#view.missing);
    }
    signal.throwIfAborted();
    if (this.#size >= this.#sectionSamples) yield this.#takeSection();
    return held;
  }

  #add(piece: ExportedSeries): void {
    const key = this.#read.mergesHosts ? piece.labels.key : `${piece.hostId} ${seriesKey(piece.series)}`;
    const pieces = this.#pieces.get(key);
    if (pieces === undefined) this.#pieces.set(key, [piece]);
    else pieces.push(piece);
    this.#size += samplesPerSeries + valueCountOf(piece);
  }

  #takeSection(): ExportedSeries[] {
    const section = Array.from(this.#pieces.values(), (pieces) => {
      const { timestampsMs, values, histograms } = mergeSeries(pieces);
      this.samples += values.length;
      for (const run of histograms ?? []) this.samples += run.counts.length;
      return { ...pieces[0]!, timestampsMs, values, histograms };
    });
    this.#pieces = new Map();
    this.#size = 0;
    return section;
  }

  #report(reasons: Iterable<string>): void {
    for (const reason of reasons) {
      if (this.#reported.has(reason) || this.#reported.size === reasonsMax) continue;
      this.#reported.add(reason);
      this.#read.onMissing(reason);
    }
  }
}
