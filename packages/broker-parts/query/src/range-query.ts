import { type Series, type SeriesRun, samplesIn } from "@mon/store";
import { QueryError } from "./errors.ts";
import { type HostSamples, hostSamples, type SampleSlice, type SampleSource } from "./host-samples.ts";
import { type QueryLimits, resolveQueryLimits } from "./limits.ts";
import { free } from "./memory.ts";
import { planRange, type RangePlan, type RangeRequest } from "./range-plan.ts";
import type { SeriesSlice } from "./series-buffer.ts";
import { SeriesPass } from "./series-pass.ts";
import { type QueryControl, YieldBudget } from "./yield-budget.ts";

/** Control and limits of a range query. */
export interface RangeQueryOptions extends QueryControl, Partial<QueryLimits> {
  /**
   * Whether a query with a step reads as PromQL does, by the store's `select`: many hosts at once, and closed blocks reduced. That is
   * several times faster, but holds a host whole and counts no conflicts. Default false.
   */
  readonly selects?: boolean;
}

/** How complete an answer is, and what it took. */
export interface QuerySummary {
  /** Series that have values in the answer. */
  readonly series: number;
  readonly samplesRead: number;
  /** Whether data may be missing. */
  readonly partial: boolean;
  /** What may be missing and why, for people: at most {@link missingMax}, then "and more". */
  readonly missing: readonly string[];
  /** Instants at which fragments disagreed on a series that was read. */
  readonly conflicts: number;
  /** How old what was read may be, in milliseconds; 0 when all of it was the newest. */
  readonly ageMs: number;
}

/** The fixed cost of a read, in samples. */
const workPerRead = 1_000;

/** The fixed cost of a series, or a column of it, in samples. */
const workPerSeries = 16;

/** The cost of encoding a value of the answer, in samples. */
const workPerValue = 8;

/** How many reasons for missing data a summary lists. */
const missingMax = 100;

/**
 * Evaluates series over a range of time (R34), reading them slice by slice. Memory does not grow with the range: see
 * {@link QueryLimits}.
 *
 * Values come in batches: host by host in order of id; within a host series by series in parts, those of each series in
 * order of time. Parts of a host with more than `seriesPerPass` series follow one another. The summary is what the
 * generator returns; without it the answer was cut. The store is asked as the answer is consumed, and let go of when
 * its consumer stops early.
 *
 * @throws {QueryError} QUERY_INVALID at once; QUERY_TOO_LARGE and QUERY_CANCELLED while it is consumed, as are errors of
 *   the store
 * @throws {RangeError} at once, for an option out of range
 */
export function queryRange(
  store: SampleSource,
  request: RangeRequest,
  options: RangeQueryOptions = {},
): AsyncGenerator<SeriesSlice[], QuerySummary, void> {
  const limits = resolveQueryLimits(options);
  return new RangeQuery(store, planRange(request, limits), limits, new YieldBudget(options)).run(
    options.selects,
  );
}

class RangeQuery {
  readonly #store: SampleSource;
  readonly #plan: RangePlan;
  readonly #limits: QueryLimits;
  readonly #budget: YieldBudget;
  #series = 0;
  #samplesRead = 0;
  #conflicts = 0;
  #ageMs = 0;
  readonly #missing = new Set<string>();

  constructor(store: SampleSource, plan: RangePlan, limits: QueryLimits, budget: YieldBudget) {
    this.#store = store;
    this.#plan = plan;
    this.#limits = limits;
    this.#budget = budget;
  }

  async *run(selects = false): AsyncGenerator<SeriesSlice[], QuerySummary, void> {
    try {
      this.#budget.assertNotCancelled();
      const seriesMax = selects ? this.#limits.seriesPerPass : 0;
      for await (const host of hostSamples(this.#store, this.#plan, seriesMax, this.#budget.signal))
        yield* this.#runHost(host);
      this.#budget.assertNotCancelled();
    } catch (error) {
      throw this.#budget.errorFrom(error);
    }
    return this.#summary();
  }

  async *#runHost(host: HostSamples): AsyncGenerator<SeriesSlice[], void, void> {
    const { series } = host;
    const { seriesPerPass } = this.#limits;
    for (let start = 0; start < series.length; start += seriesPerPass) {
      yield* this.#runPass(host, series.slice(start, start + seriesPerPass));
      if (this.#budget.isSpent(workPerRead)) await this.#budget.breathe();
    }
  }

  async *#runPass(
    { hostId, read }: HostSamples,
    series: readonly Series[],
  ): AsyncGenerator<SeriesSlice[], void, void> {
    const pass = new SeriesPass(hostId, this.#plan.createEvaluator);
    for (const one of series) {
      pass.include(one);
      if (this.#budget.isSpent(workPerSeries)) await this.#budget.breathe();
    }
    const { bufferedValuesMax } = this.#limits;
    for await (const slice of read((candidate) => pass.has(candidate))) {
      this.#budget.assertNotCancelled();
      this.#note(slice);
      for (const column of slice.columns) {
        this.#count(column);
        pass.add(column);
        if (pass.buffered >= bufferedValuesMax) yield* this.#handOut(pass);
        if (this.#budget.isSpent(column.values.length + workPerSeries)) await this.#budget.breathe();
      }
      freeAll(slice);
    }
    for (const finished of pass.finish()) {
      if (pass.buffered >= bufferedValuesMax) yield* this.#handOut(pass);
      if (this.#budget.isSpent(finished + 1)) await this.#budget.breathe();
    }
    yield* this.#handOut(pass);
    this.#series += pass.answered;
  }

  async *#handOut(pass: SeriesPass): AsyncGenerator<SeriesSlice[], void, void> {
    for (const batch of pass.take(this.#limits.batchBytesMax)) {
      yield batch;
      let values = 0;
      for (const slice of batch) values += slice.values.length;
      if (this.#budget.isSpent(workPerValue * values)) await this.#budget.breathe();
    }
  }

  #note(slice: SampleSlice): void {
    this.#conflicts += slice.conflicts;
    this.#ageMs = Math.max(this.#ageMs, slice.ageMs ?? 0);
    for (const reason of slice.missing) {
      if (this.#missing.size < missingMax) this.#missing.add(reason);
      else if (!this.#missing.has(reason)) this.#missing.add("and more");
    }
  }

  #count(column: SeriesRun): void {
    this.#samplesRead += samplesIn(column);
    if (this.#samplesRead <= this.#limits.samplesMax) return;
    throw new QueryError(
      "QUERY_TOO_LARGE",
      `the query reads more than ${this.#limits.samplesMax} samples: ask for a shorter range or fewer series`,
    );
  }

  #summary(): QuerySummary {
    return {
      series: this.#series,
      samplesRead: this.#samplesRead,
      partial: this.#missing.size > 0,
      missing: [...this.#missing],
      conflicts: this.#conflicts,
      ageMs: this.#ageMs,
    };
  }
}

/** Frees the memory of a slice, which is the reader's. */
function freeAll({ columns }: SampleSlice): void {
  for (const { timestampsMs, values, flags } of columns) {
    // The runs of a selection, which have no flags, share memory.
    if (flags === undefined) continue;
    free(timestampsMs);
    free(values);
    free(flags);
  }
}
