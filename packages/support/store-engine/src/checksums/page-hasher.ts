import { decodeColumn } from "@mon/store/internal";
import type { Page } from "../segments/page.ts";
import type { SampleSum } from "./sample-sum.ts";

/** Adds the samples of pages to checksums, and reuses its memory. */
export class PageHasher {
  #timestampsMs = new Float64Array(0);
  #values = new Float64Array(0);
  #words = new Int32Array(0);

  add(sum: SampleSum, { times, memory, start, end }: Page): void {
    const { count } = times;
    if (count > this.#values.length) {
      this.#timestampsMs = new Float64Array(2 * count);
      this.#values = new Float64Array(2 * count);
      this.#words = new Int32Array(this.#values.buffer);
    }
    const timestampsMs = this.#timestampsMs;
    const words = this.#words;
    times.decodeInto(timestampsMs, 0);
    const flags = decodeColumn(memory, start, end, count, this.#values, 0);
    for (let i = 0; i < count; i++)
      sum.add(timestampsMs[i]!, words[2 * i]!, words[2 * i + 1]!, flags === undefined ? 0 : flags[i]!);
  }
}
