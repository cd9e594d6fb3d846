import type { MemoryAccount } from "../read/memory-account.ts";
import { noInstance, type Series } from "../sample/sample.ts";

/** The approximate memory of a counted value without its text, and of the sets that find the shared instances. */
const valueBytes = 160;

/** A number of series. */
export interface SeriesCounter {
  series: number;
}

/**
 * The number of series for each value of each label. The labels are those that PromQL shows: `__name__` is one, and a series without
 * `instance` has its host's id.
 */
export class LabelTally {
  series = 0;
  readonly byLabel: Map<string, Map<string, SeriesCounter>> = new Map();
  /** Caches the last label and its counter for each position in a series, since consecutive series differ in few labels. */
  readonly #last: { readonly name: string; readonly value: string; readonly counter: SeriesCounter }[] = [];

  readonly #memory: MemoryAccount | undefined;

  /** @param memory - is charged for each value, and is never released */
  constructor(memory?: MemoryAccount) {
    this.#memory = memory;
  }

  /** Counts one stored series. */
  addSeries(hostId: string, { name, labels }: Pick<Series, "name" | "labels">): void {
    let hasInstance = false;
    this.series++;
    this.#addAt(0, "__name__", name);
    for (let i = 0; i < labels.length; i++) {
      hasInstance ||= labels[i]!.name === "instance";
      this.#addAt(i + 2, labels[i]!.name, labels[i]!.value);
    }
    if (!hasInstance) this.#addAt(1, "instance", hostId);
  }

  /** Adds to the count of one label value, without changing the total in {@link LabelTally.series}. */
  addLabel(name: string, value: string, series: number): void {
    if (series > 0) this.#counterOf(name, value).series += series;
  }

  #addAt(position: number, name: string, value: string): void {
    let last = this.#last[position];
    if (last?.value !== value || last.name !== name) {
      last = { name, value, counter: this.#counterOf(name, value) };
      this.#last[position] = last;
    }
    last.counter.series++;
  }

  #counterOf(name: string, value: string): SeriesCounter {
    if (value === "" || (name === "instance" && value === noInstance)) return { series: 0 };
    let values = this.byLabel.get(name);
    if (values === undefined) {
      values = new Map();
      this.byLabel.set(name, values);
    }
    let counter = values.get(value);
    if (counter === undefined) {
      this.#memory?.hold(valueBytes + value.length);
      counter = { series: 0 };
      values.set(value, counter);
    }
    return counter;
  }
}
