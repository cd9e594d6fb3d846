import {
  PromqlError,
  type QueryOptions,
  type QueryRange,
  queryRange,
  type SeriesSource,
  type SeriesValues,
  type VectorSample,
} from "@mon/promql";
import { type Histogram, histogramSamples } from "@mon/promql/histograms";
import { alertSeriesNames } from "../evaluate/alert-series.ts";
import type { RuleAnswer, RuleStore } from "../evaluate/rule-store.ts";
import type { MemoryRuleStore } from "../memory-rule-store.ts";

export interface ReplayStoreDeps {
  readonly source: SeriesSource;
  readonly recorded: MemoryRuleStore;
  readonly range: QueryRange;
  /** The most evaluations that one range query covers. */
  readonly sliceSteps: number;
  readonly query: QueryOptions;
}

/** Serves a rule's instant queries from range queries. Timestamps must be steps of the range, in non-decreasing order. */
export class ReplayStore implements RuleStore {
  readonly #deps: ReplayStoreDeps;
  readonly #queries = new Map<string, SlicedQuery>();

  constructor(deps: ReplayStoreDeps) {
    this.#deps = deps;
  }

  async query(query: string, atMs: number): Promise<RuleAnswer> {
    const sliced = this.#queries.get(query) ?? new SlicedQuery(query, this.#deps);
    this.#queries.set(query, sliced);
    // A range query does not report at which steps it read no samples, so `hasData` is always true.
    return { samples: await sliced.samplesAt(atMs), missing: [], hasData: true };
  }

  select(request: Parameters<SeriesSource["select"]>[0]): ReturnType<SeriesSource["select"]> {
    return this.#deps.source.select(request);
  }

  async write(samples: Parameters<RuleStore["write"]>[0], timestampMs: number): Promise<void> {
    // The states of alerts are not kept: over a long range they would fill the memory.
    await this.#deps.recorded.write(
      samples.filter(({ labels }) => !alertSeriesNames.has(labels.get("__name__"))),
      timestampMs,
    );
  }
}

/** A series of the current slice, and the index of its next value. */
interface Cursor extends Omit<SeriesValues, "histograms"> {
  /** The native histograms by timestamp. */
  readonly histograms: ReadonlyMap<number, Histogram> | undefined;
  index: number;
}

/** Evaluates a query one slice of the range at a time. A slice that exceeds the query limits is halved. */
class SlicedQuery {
  readonly #query: string;
  readonly #deps: ReplayStoreDeps;
  #steps: number;
  /** After a failure, the rejected promise is kept, so that the query is not retried at every step. */
  #slice: Promise<Cursor[]> = Promise.resolve([]);
  #sliceEndMs = Number.NEGATIVE_INFINITY;

  constructor(query: string, deps: ReplayStoreDeps) {
    this.#query = query;
    this.#deps = deps;
    this.#steps = deps.sliceSteps;
  }

  async samplesAt(atMs: number): Promise<VectorSample[]> {
    if (atMs > this.#sliceEndMs) this.#slice = this.#evaluateFrom(atMs);
    const samples: VectorSample[] = [];
    for (const cursor of await this.#slice) {
      const { labels, timestampsMs, values } = cursor;
      while (cursor.index < timestampsMs.length && timestampsMs[cursor.index]! < atMs) cursor.index++;
      if (timestampsMs[cursor.index] === atMs) samples.push({ labels, value: values[cursor.index]! });
      const histogram = cursor.histograms?.get(atMs);
      if (histogram !== undefined) samples.push({ labels, value: Number.NaN, histogram });
    }
    return samples;
  }

  async #evaluateFrom(startMs: number): Promise<Cursor[]> {
    const { source, range, query: options } = this.#deps;
    const { stepMs } = range;
    this.#steps = Math.min(this.#steps, Math.floor((range.endMs - startMs) / stepMs) + 1);
    const endMs = startMs + (this.#steps - 1) * stepMs;
    this.#sliceEndMs = Number.POSITIVE_INFINITY;
    try {
      const { series } = await queryRange(source, this.#query, { startMs, endMs, stepMs }, options);
      this.#sliceEndMs = endMs;
      return series.map((one) => ({
        ...one,
        index: 0,
        histograms:
          one.histograms &&
          new Map(
            Array.from(histogramSamples(one.histograms), ({ timestampMs, histogram }) => [
              timestampMs,
              histogram,
            ]),
          ),
      }));
    } catch (error) {
      const isTooLarge = error instanceof PromqlError && error.code === "PROMQL_TOO_LARGE";
      if (!isTooLarge || this.#steps === 1) throw error;
      this.#steps = Math.ceil(this.#steps / 2);
      return await this.#evaluateFrom(startMs);
    }
  }
}
