import { decodeColumn } from "@mon/store/internal";
import type { Page, TimeSet } from "./page.ts";

/** Decodes one page at a time into the same memory. The arrays may be longer than the page. */
export class PageDecoder {
  timestampsMs: Float64Array = new Float64Array(0);
  values: Float64Array = new Float64Array(0);
  #page: Page | undefined;

  /** @returns false if the page is already decoded */
  moveTo(page: Page): boolean {
    if (page === this.#page) return false;
    const { times, memory, start, end } = page;
    const { count } = times;
    const previous = this.#page?.times;
    if (count > this.values.length) {
      this.timestampsMs = new Float64Array(2 * count);
      this.values = new Float64Array(2 * count);
    }
    // Regular scrapes have the same offsets in every block, and shifting them is several times faster than decoding them.
    if (previous !== undefined && haveSameOffsets(previous, times)) {
      const { timestampsMs } = this;
      const shiftMs = times.blockStartMs - previous.blockStartMs;
      for (let i = 0, length = count | 0; i < length; i++) timestampsMs[i]! += shiftMs;
    } else times.decodeInto(this.timestampsMs, 0);
    decodeColumn(memory, start, end, count, this.values, 0);
    this.#page = page;
    return true;
  }

  /** Call this before the memory of the last page is freed. */
  forgetPage(): void {
    this.#page = undefined;
  }
}

function haveSameOffsets(
  { count, encoded: a }: TimeSet,
  { count: otherCount, encoded: b }: TimeSet,
): boolean {
  const length = a.end - a.start;
  if (count !== otherCount || length !== b.end - b.start) return false;
  const [own, other] = [a.memory.bytes, b.memory.bytes];
  for (let i = 0; i < length; i++) if (own[a.start + i] !== other[b.start + i]) return false;
  return true;
}
