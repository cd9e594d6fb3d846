import type { Labels, QueryOptions, SelectRequest, SeriesSamples } from "@mon/promql";
import { compileMatchers } from "@mon/store";
import { queryVector, type RuleAnswer, type RuleSample, type RuleStore } from "./evaluate/rule-store.ts";

const staleMarkerBits = 0x7ff0_0000_0000_0002n;

/** Samples of one series, in order of their time. */
class Column {
  readonly labels: Labels;
  #timestampsMs = new Float64Array(16);
  #values = new Float64Array(16);
  #length = 0;

  constructor(labels: Labels) {
    this.labels = labels;
  }

  /** Replaces the last sample when it is of the same instant. @throws {RangeError} for an earlier one */
  add(timestampMs: number, value: number | undefined): void {
    const last = this.#length === 0 ? Number.NEGATIVE_INFINITY : this.#timestampsMs[this.#length - 1]!;
    if (timestampMs < last)
      throw new RangeError(`expected samples of ${this.labels} in order, got ${timestampMs} after ${last}`);
    if (timestampMs > last) this.#length++;
    if (this.#length > this.#values.length) this.#grow();
    this.#timestampsMs[this.#length - 1] = timestampMs;
    if (value !== undefined) this.#values[this.#length - 1] = value;
    else new BigUint64Array(this.#values.buffer)[this.#length - 1] = staleMarkerBits;
  }

  /** Those after one instant and up to another. */
  between(afterMs: number, untilMs: number): SeriesSamples | undefined {
    const [start, end] = [this.#countUntil(afterMs), this.#countUntil(untilMs)];
    if (start === end) return undefined;
    return {
      labels: this.labels,
      timestampsMs: this.#timestampsMs.slice(start, end),
      values: this.#values.slice(start, end),
    };
  }

  /** @returns whether any are left */
  forgetBefore(timestampMs: number): boolean {
    const start = this.#countUntil(timestampMs - 1);
    // Moving them costs as much as there are: half of them at a time, so that each is moved once.
    if (start > this.#length / 2) {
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

/** Series in memory, for tests of rules and for rules that are only tried. */
export class MemoryRuleStore implements RuleStore {
  /** By the metric's name, then by the key of their labels. */
  readonly #columns = new Map<string, Map<string, Column>>();
  readonly #options: QueryOptions;

  /** @param options - of each query */
  constructor(options: QueryOptions = {}) {
    this.#options = options;
  }

  async query(query: string, atMs: number): Promise<RuleAnswer> {
    return { ...(await queryVector(this, query, atMs, this.#options)), missing: [] };
  }

  /** Resolves at once. @throws as {@link add} */
  async write(samples: readonly RuleSample[], timestampMs: number): Promise<void> {
    for (const { labels, value } of samples) this.add(labels, timestampMs, value);
  }

  /** @param value - undefined where the series ends @throws {RangeError} for a time before the series' last one */
  add(labels: Labels, timestampMs: number, value: number | undefined): void {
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

  /** Forgets samples of before an instant. */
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
