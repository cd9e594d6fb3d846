import type { Labels } from "@mon/promql";
import type { RecordingRule } from "../rules/rule.ts";
import { recordedMatchers, recordedSamples } from "./recording-evaluator.ts";
import type { RuleStore } from "./rule-store.ts";
import { WrittenSeries } from "./written-series.ts";

/** Records consecutive past steps of a recording rule. A series that has a sample at a step keeps it. */
export class PastRecording {
  readonly #rule: RecordingRule;
  readonly #limit: number;
  readonly #store: RuleStore;
  readonly #written: WrittenSeries;

  constructor(rule: RecordingRule, limit: number, store: RuleStore) {
    this.#rule = rule;
    this.#limit = limit;
    this.#store = store;
    this.#written = new WrittenSeries(store);
  }

  /** Finds the series of the step before the first one, so that those that the first one lacks are ended. */
  async continueFrom(readMs: number): Promise<void> {
    const { samples } = await this.#store.query(this.#rule.query, readMs);
    this.#written.add(recordedSamples(this.#rule, 0, samples).map(({ labels }) => labels));
  }

  /**
   * @param needsData - whether a query that reads no sample has an unknown result, rather than an empty one
   * @returns whether the step was recorded
   * @throws if the result is partial, and errors of the store
   */
  async record(readMs: number, needsData: boolean): Promise<boolean> {
    const isStored = await this.#storedAt(readMs);
    const { samples, missing, hasData } = await this.#store.query(this.#rule.query, readMs);
    if (missing.length > 0) throw new Error(`data is missing: ${missing.join("; ")}`);
    if (needsData && !hasData) return false;
    await this.#written.write(recordedSamples(this.#rule, this.#limit, samples), readMs, isStored);
    return true;
  }

  /** Ends the series that the next step, which was recorded on time, does not have. */
  async endAt(readMs: number): Promise<void> {
    await this.#written.write([], readMs, await this.#storedAt(readMs));
  }

  async #storedAt(readMs: number): Promise<(labels: Labels) => boolean> {
    const store = this.#store;
    const matchers = recordedMatchers(this.#rule, store);
    const keys = new Set<string>();
    for await (const batch of store.select({
      matchers,
      afterMs: readMs - 1,
      untilMs: readMs,
      lastOnly: false,
    }))
      for (const { labels, values, histograms } of batch)
        if (values.length > 0 || histograms?.length) keys.add(labels.key);
    return (labels) => keys.has((store.storedLabels?.(labels) ?? labels).key);
  }
}
