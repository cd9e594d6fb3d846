import { SequentialMap } from "@mon/base/internal";
import { Labels } from "@mon/promql";
import { isStoreUnavailable, type RuleSample, type RuleStore } from "./rule-store.ts";

/** A larger result is written in parts, so that the samples of a mass failure are never all in memory. */
const samplesPerWrite = 4_000;

/** The series that a rule has written and not ended yet. A series that the next write lacks gets a stale marker. */
export class WrittenSeries {
  readonly #store: Pick<RuleStore, "write">;
  /** The `key` of each label set. */
  readonly #series = new SequentialMap<true>();

  constructor(store: Pick<RuleStore, "write">) {
    this.#store = store;
  }

  get all(): readonly Labels[] {
    return Array.from(this.#series.keys(), (key) => Labels.fromKey(key));
  }

  /** Takes over series that another evaluator has written. */
  add(series: Iterable<Labels>): void {
    for (const { key } of series) this.#series.set(key, true);
  }

  /** Leaves series to another evaluator, without ending them. */
  forget(series: Iterable<Labels>): void {
    for (const { key } of series) this.#series.delete(key);
  }

  /**
   * Stores the samples, and writes stale markers for all other tracked series.
   *
   * @param isStored - returns whether a series already has a sample with this timestamp, which is then left unchanged
   * @throws the first error of the store. Unless the store is unavailable, the other parts are still written
   */
  async write(
    samples: Iterable<RuleSample>,
    atMs: number,
    isStored: (labels: Labels) => boolean = () => false,
  ): Promise<void> {
    const errors: unknown[] = [];
    const writePart = async (part: readonly RuleSample[]): Promise<void> => {
      try {
        await this.#store.write(part, atMs);
        for (const { labels, value } of part) if (value === undefined) this.#series.delete(labels.key);
      } catch (error) {
        if (isStoreUnavailable(error)) throw error;
        errors.push(error);
      }
    };
    let part: RuleSample[] = [];
    for (const sample of this.#withEnded(samples)) {
      if (isStored(sample.labels) || part.push(sample) < samplesPerWrite) continue;
      await writePart(part);
      part = [];
    }
    if (part.length > 0) await writePart(part);
    if (errors.length > 0) throw errors[0];
  }

  /** Tracks each series before it is written, because a write that fails may have stored some samples. */
  *#withEnded(samples: Iterable<RuleSample>): Generator<RuleSample, void> {
    const isWritten: boolean[] = [];
    for (const sample of samples) {
      isWritten[this.#series.set(sample.labels.key, true)] = true;
      yield sample;
    }
    const ended: string[] = [];
    this.#series.forEach((_, key, index) => {
      if (isWritten[index] !== true) ended.push(key);
    });
    for (const key of ended) yield { labels: Labels.fromKey(key), value: undefined };
  }
}
