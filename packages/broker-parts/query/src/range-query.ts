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
   * Whether a stepped query reads with the store's `select`, as PromQL does: many hosts at once, with closed blocks reduced to
   * aggregates. That is several times faster, but holds a whole host in memory and does not count conflicts. Default false.
   */
  readonly selects?: boolean;
}

/** How complete a result is, and how much was read for it. */
export interface QuerySummary {
  /** Series that have values in the answer. */
  readonly series: number;
  readonly samplesRead: number;
  /** Whether data may be missing. */
  readonly partial: boolean;
  /** Human-readable reasons why data may be missing: at most {@link missingMax}, followed by "and more". */
  readonly missing: readonly string[];
  /** The number of timestamps at which fragments had different values for a series that was read. */
  readonly conflicts: number;
  /** The maximum staleness of the data that was read, in milliseconds. It is 0 if all of it was current. */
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
 * Values are yielded in batches, host by host in order of id. Slices of a host's series may interleave, but those of one series
 * are in time order. A host with more than `seriesPerPass` series is evaluated in consecutive passes. The generator returns the
 * summary, so a result without one was cut off. The store is read as the result is consumed, and its reads are closed if the
 * consumer stops early.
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
        if (pass.buffered >= bufferedValuesMax) yield* this.#yieldBatches(pass);
        if (this.#budget.isSpent(column.values.length + workPerSeries)) await this.#budget.breathe();
      }
      freeAll(slice);
    }
    for (const finished of pass.finish()) {
      if (pass.buffered >= bufferedValuesMax) yield* this.#yieldBatches(pass);
      if (this.#budget.isSpent(finished + 1)) await this.#budget.breathe();
    }
    yield* this.#yieldBatches(pass);
    this.#series += pass.answered;
  }

  async *#yieldBatches(pass: SeriesPass): AsyncGenerator<SeriesSlice[], void, void> {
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

/** Frees the memory of a slice, which the reader owns. */
function freeAll({ columns }: SampleSlice): void {
  for (const { timestampsMs, values, flags } of columns) {
    // Columns without flags come from `select` and share their memory, so they must not be freed.
    if (flags === undefined) continue;
    free(timestampsMs);
    free(values);
    free(flags);
  }
}
