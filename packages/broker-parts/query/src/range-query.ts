import type { HostRuns, SeriesRun } from "@mon/store";
import { isHistogramPart, type Querier, samplesIn, usefulReduction } from "@mon/store/internal";
import { QueryError } from "./errors.ts";
import { type QueryLimits, resolveQueryLimits } from "./limits.ts";
import { planRange, type RangePlan, type RangeRequest } from "./range-plan.ts";
import type { SeriesSlice } from "./series-buffer.ts";
import { SeriesPass } from "./series-pass.ts";
import { type QueryControl, YieldBudget } from "./yield-budget.ts";

/** Control and limits of a range query. */
export type RangeQueryOptions = QueryControl & Partial<QueryLimits>;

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

/** The fixed cost of a pass, in samples. */
const workPerPass = 1_000;

/** The fixed cost of a series, or a run of it, in samples. */
const workPerSeries = 16;

/** The cost of encoding a value of the answer, in samples. */
const workPerValue = 8;

/** A longer run is added in parts, between which the query can yield its values and the event loop. */
const runSamplesMax = 65_536;

/** How many reasons for missing data a summary lists. */
const missingMax = 100;

/**
 * Evaluates series over a range of time (R34), as the store yields them. Memory does not grow with the range: see
 * {@link QueryLimits}. Native histograms are left out.
 *
 * Values are yielded in batches, host by host in order of id. Slices of a host's series may interleave, but those of one series
 * are in time order. A large host is evaluated in consecutive passes, each with different series. The generator returns the
 * summary, so a result without one was cut off. The store is read as the result is consumed, and its reads are closed if the
 * consumer stops early.
 *
 * @throws {QueryError} QUERY_INVALID at once; QUERY_TOO_LARGE and QUERY_CANCELLED while it is consumed, as are errors of
 *   the store
 * @throws {RangeError} at once, for an option out of range
 */
export function queryRange(
  store: Querier,
  request: RangeRequest,
  options: RangeQueryOptions = {},
): AsyncGenerator<SeriesSlice[], QuerySummary, void> {
  const limits = resolveQueryLimits(options);
  return new RangeQuery(store, planRange(request, limits), limits, new YieldBudget(options)).run();
}

class RangeQuery {
  readonly #store: Querier;
  readonly #plan: RangePlan;
  readonly #limits: QueryLimits;
  readonly #budget: YieldBudget;
  #series = 0;
  #samplesRead = 0;
  #conflicts = 0;
  #ageMs = 0;
  /** The slices of small hosts, which share a batch. */
  #batch: SeriesSlice[] = [];
  #batchBytes = 0;
  readonly #missing = new Set<string>();

  constructor(store: Querier, plan: RangePlan, limits: QueryLimits, budget: YieldBudget) {
    this.#store = store;
    this.#plan = plan;
    this.#limits = limits;
    this.#budget = budget;
  }

  async *run(): AsyncGenerator<SeriesSlice[], QuerySummary, void> {
    try {
      this.#budget.assertNotCancelled();
      let pass: SeriesPass | undefined;
      for await (const result of this.#select()) {
        pass ??= new SeriesPass(result.hostId, this.#plan.createEvaluator);
        yield* this.#add(result, pass);
        if (result.continues) continue;
        yield* this.#finish(pass);
        pass = undefined;
      }
      if (this.#batch.length > 0) yield this.#takeBatch();
      this.#budget.assertNotCancelled();
    } catch (error) {
      throw this.#budget.errorFrom(error);
    }
    return this.#summary();
  }

  #select(): AsyncIterable<HostRuns> {
    const { selector, reduction, ageMsMax } = this.#plan;
    const { signal } = this.#budget;
    return this.#store.select({
      ...selector,
      ...(reduction === undefined ? { withFlags: true } : { reduction: usefulReduction(reduction) }),
      ageMsMax,
      splitsHosts: true,
      openSeriesMax: this.#limits.seriesPerPass,
      ...(signal && { signal }),
    });
  }

  async *#add(result: HostRuns, pass: SeriesPass): AsyncGenerator<SeriesSlice[], void, void> {
    this.#budget.assertNotCancelled();
    this.#note(result);
    for (const run of result.runs) {
      this.#count(run);
      if (isHistogramPart(run.series)) continue;
      for (const part of splitRun(run)) {
        pass.add(part);
        if (pass.buffered >= this.#limits.bufferedValuesMax) {
          yield* this.#yieldBatches(pass);
          if (this.#batch.length > 0) yield this.#takeBatch();
        }
        if (this.#budget.isSpent(part.values.length + workPerSeries)) await this.#budget.breathe();
      }
    }
    result.release?.();
  }

  async *#finish(pass: SeriesPass): AsyncGenerator<SeriesSlice[], void, void> {
    const { bufferedValuesMax } = this.#limits;
    for (const finished of pass.finish()) {
      if (pass.buffered >= bufferedValuesMax) yield* this.#yieldBatches(pass);
      if (this.#budget.isSpent(finished + 1)) await this.#budget.breathe();
    }
    yield* this.#yieldBatches(pass);
    this.#series += pass.answered;
    if (this.#budget.isSpent(workPerPass)) await this.#budget.breathe();
  }

  async *#yieldBatches(pass: SeriesPass): AsyncGenerator<SeriesSlice[], void, void> {
    const { batchBytesMax } = this.#limits;
    for (const { slices, bytes } of pass.take(batchBytesMax)) {
      if (this.#batch.length > 0 && this.#batchBytes + bytes > batchBytesMax) yield this.#takeBatch();
      for (const slice of slices) this.#batch.push(slice);
      this.#batchBytes += bytes;
      if (2 * this.#batchBytes >= batchBytesMax) yield this.#takeBatch();
      let values = 0;
      for (const slice of slices) values += slice.values.length;
      if (this.#budget.isSpent(workPerValue * values)) await this.#budget.breathe();
    }
  }

  #takeBatch(): SeriesSlice[] {
    const batch = this.#batch;
    [this.#batch, this.#batchBytes] = [[], 0];
    return batch;
  }

  #note({ conflicts = 0, ageMs = 0, missing }: HostRuns): void {
    this.#conflicts += conflicts;
    this.#ageMs = Math.max(this.#ageMs, ageMs);
    for (const reason of missing) {
      if (this.#missing.size < missingMax) this.#missing.add(reason);
      else if (!this.#missing.has(reason)) this.#missing.add("and more");
    }
  }

  #count(run: SeriesRun): void {
    this.#samplesRead += samplesIn(run);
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

/** Splits a long run into views. A reduced run stays whole, because the two entries of a cell belong together. */
function splitRun(run: SeriesRun): SeriesRun[] {
  const { series, timestampsMs, values, flags, skipped } = run;
  if (values.length <= runSamplesMax || skipped !== undefined) return [run];
  return Array.from({ length: Math.ceil(values.length / runSamplesMax) }, (_, index) => {
    const [from, to] = [index * runSamplesMax, (index + 1) * runSamplesMax];
    return {
      series,
      timestampsMs: timestampsMs.subarray(from, to),
      values: values.subarray(from, to),
      flags: flags?.subarray(from, to),
    };
  });
}
