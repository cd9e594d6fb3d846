import { SequentialMap } from "@mon/base/internal";
import type { Labels } from "@mon/promql";
import type { RuleSample, RuleStore } from "./rule-store.ts";

/** The series that a rule has written and not ended yet. A series that the next write lacks gets a stale marker. */
export class WrittenSeries {
  readonly #store: Pick<RuleStore, "write">;
  /** The label sets by their `key`. */
  readonly #series = new SequentialMap<Labels>();

  constructor(store: Pick<RuleStore, "write">) {
    this.#store = store;
  }

  get all(): readonly Labels[] {
    return [...this.#series.values()];
  }

  /** Takes over series that another evaluator has written. */
  add(series: Iterable<Labels>): void {
    for (const labels of series) this.#track(labels);
  }

  /** Leaves series to another evaluator, without ending them. */
  forget(series: Iterable<Labels>): void {
    for (const { key } of series) this.#series.delete(key);
  }

  /**
   * Stores the samples, and writes stale markers for all other tracked series.
   *
   * @param isStored - returns whether a series already has a sample with this timestamp, which is then left unchanged
   * @throws errors of the store
   */
  async write(
    samples: readonly RuleSample[],
    atMs: number,
    isStored: (labels: Labels) => boolean = () => false,
  ): Promise<void> {
    // A write that fails may have stored some samples, so their series must be ended later too.
    const isWritten: boolean[] = [];
    for (const { labels } of samples) isWritten[this.#track(labels)] = true;
    const ended: Labels[] = [];
    this.#series.forEach((labels, _, index) => {
      if (isWritten[index] !== true && !isStored(labels)) ended.push(labels);
    });
    const all = [
      ...samples.filter(({ labels }) => !isStored(labels)),
      ...ended.map((labels) => ({ labels, value: undefined })),
    ];
    if (all.length > 0) await this.#store.write(all, atMs);
    this.forget(ended);
  }

  /** @returns the index of the series */
  #track(labels: Labels): number {
    const index = this.#series.indexOf(labels.key);
    return index < 0 ? this.#series.set(labels.key, labels) : index;
  }
}
