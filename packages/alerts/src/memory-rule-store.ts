import {
  type Labels,
  mergeSeries,
  type QueryOptions,
  type SelectRequest,
  type SeriesSamples,
} from "@mon/promql";
import { type Histogram, histogramRuns } from "@mon/promql/histograms";
import { compileMatchers } from "@mon/store";
import { queryVector, type RuleAnswer, type RuleSample, type RuleStore } from "./evaluate/rule-store.ts";

const staleMarkerBits = 0x7ff0_0000_0000_0002n;

/** The samples of one series, in timestamp order. */
class Column {
  readonly labels: Labels;
  #timestampsMs = new Float64Array(16);
  #values = new Float64Array(16);
  /** The samples that are native histograms, by timestamp. Their entries in `#values` are unused. */
  #histograms: Map<number, Histogram> | undefined;
  #length = 0;

  constructor(labels: Labels) {
    this.labels = labels;
  }

  /** Appends a sample, or replaces the last one if the timestamp is equal. @throws {RangeError} for an earlier timestamp */
  add(timestampMs: number, value: number | Histogram | undefined): void {
    const last = this.#length === 0 ? Number.NEGATIVE_INFINITY : this.#timestampsMs[this.#length - 1]!;
    if (timestampMs < last)
      throw new RangeError(`expected samples of ${this.labels} in order, got ${timestampMs} after ${last}`);
    if (timestampMs > last) this.#length++;
    if (this.#length > this.#values.length) this.#grow();
    this.#timestampsMs[this.#length - 1] = timestampMs;
    this.#histograms?.delete(timestampMs);
    if (typeof value === "object") this.#histograms = (this.#histograms ?? new Map()).set(timestampMs, value);
    else if (value !== undefined) this.#values[this.#length - 1] = value;
    else new BigUint64Array(this.#values.buffer)[this.#length - 1] = staleMarkerBits;
  }

  /** Returns the samples in (afterMs, untilMs], or undefined if there are none. */
  between(afterMs: number, untilMs: number): SeriesSamples | undefined {
    const [start, end] = [this.#countUntil(afterMs), this.#countUntil(untilMs)];
    if (start === end) return undefined;
    const samples = {
      labels: this.labels,
      timestampsMs: this.#timestampsMs.slice(start, end),
      values: this.#values.slice(start, end),
    };
    return this.#histograms === undefined ? samples : withHistograms(samples, this.#histograms);
  }

  /** Drops older samples once they are the majority. Returns whether any samples remain. */
  forgetBefore(timestampMs: number): boolean {
    const start = this.#countUntil(timestampMs - 1);
    // Compacting is O(length), so it waits until half of the samples can be dropped. That makes it amortised O(1).
    if (start > this.#length / 2) {
      for (const droppedMs of this.#timestampsMs.subarray(0, start)) this.#histograms?.delete(droppedMs);
      this.#timestampsMs.copyWithin(0, start, this.#length);
      this.#values.copyWithin(0, start, this.#length);
      this.#length -= start;
    }
    return this.#length > 0;
  }

  #countUntil(timestampMs: number): number {
    let [low, high] = [0, this.#length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#timestampsMs[middle]! <= timestampMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #grow(): void {
    const [timestampsMs, values] = [this.#timestampsMs, this.#values];
    this.#timestampsMs = new Float64Array(2 * values.length);
    this.#values = new Float64Array(2 * values.length);
    this.#timestampsMs.set(timestampsMs);
    this.#values.set(values);
  }
}

/** Replaces the floats at the timestamps of histograms. */
function withHistograms(floats: SeriesSamples, all: ReadonlyMap<number, Histogram>): SeriesSamples {
  const samples = [...floats.timestampsMs]
    .filter((timestampMs) => all.has(timestampMs))
    .map((timestampMs) => ({ timestampMs, histogram: all.get(timestampMs)! }));
  if (samples.length === 0) return floats;
  const none = new Float64Array(0);
  return mergeSeries([
    floats,
    { labels: floats.labels, timestampsMs: none, values: none, histograms: histogramRuns(samples) },
  ]);
}

/** An in-memory store, for rule unit tests and replays. */
export class MemoryRuleStore implements RuleStore {
  /** The series by metric name, then by `labels.key`. */
  readonly #columns = new Map<string, Map<string, Column>>();
  readonly #options: QueryOptions;

  /** @param options - applied to every query */
  constructor(options: QueryOptions = {}) {
    this.#options = options;
  }

  async query(query: string, atMs: number, parsed?: QueryOptions["parsed"]): Promise<RuleAnswer> {
    return { ...(await queryVector(this, query, atMs, { ...this.#options, parsed })), missing: [] };
  }

  /** Resolves at once. @throws as {@link add} */
  async write(samples: readonly RuleSample[], timestampMs: number): Promise<void> {
    for (const { labels, value, histogram } of samples) this.add(labels, timestampMs, histogram ?? value);
  }

  /** Adds a sample, or a stale marker if `value` is undefined. @throws {RangeError} for an out-of-order timestamp */
  add(labels: Labels, timestampMs: number, value: number | Histogram | undefined): void {
    const name = labels.get("__name__");
    let named = this.#columns.get(name);
    if (named === undefined) {
      named = new Map();
      this.#columns.set(name, named);
    }
    let column = named.get(labels.key);
    if (column === undefined) {
      column = new Column(labels);
      named.set(labels.key, column);
    }
    column.add(timestampMs, value);
  }

  /** Frees samples older than a timestamp. Some may remain until a later call. */
  forgetBefore(timestampMs: number): void {
    for (const [name, columns] of this.#columns) {
      for (const [key, column] of columns) if (!column.forgetBefore(timestampMs)) columns.delete(key);
      if (columns.size === 0) this.#columns.delete(name);
    }
  }

  async *select({ matchers, afterMs, untilMs }: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const compiled = compileMatchers(matchers);
    const name = matchers.find(({ label, type }) => label === "__name__" && type === "=")?.value;
    const named =
      name === undefined
        ? [...this.#columns.values()]
        : [this.#columns.get(name) ?? new Map<string, Column>()];
    for (const columns of named) {
      const found: SeriesSamples[] = [];
      for (const column of columns.values()) {
        const labels = [...column.labels].map(([label, value]) => ({ name: label, value }));
        if (!compiled.matchesSeries({ name: column.labels.get("__name__"), labels })) continue;
        const samples = column.between(afterMs, untilMs);
        if (samples !== undefined) found.push(samples);
      }
      if (found.length > 0) yield found;
    }
  }
}
