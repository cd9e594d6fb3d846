/** Length of a stretch whose changes are counted together, in milliseconds. */
const stretchMs = 300_000;
/** Stretches that are told apart, 57 days of them; beyond it all count as changed. */
const stretchesMax = 16_384;

/**
 * When what a store gives for some instants changed last: what was made of its samples stays right until then. Changes are
 * numbered.
 */
export class ChangeLog {
  /** The number of the last change. */
  last = 0;
  /** Of the last change of everything. */
  #lastOfAll = 0;
  readonly #lastOfStretch = new Map<number, number>();

  /** Notes that samples of these instants have come or gone: before that is acknowledged, and when reads may show it. */
  note(samples: Iterable<{ readonly timestampMs: number }>): void {
    const change = ++this.last;
    let noted = Number.NaN;
    for (const { timestampMs } of samples) {
      const stretch = Math.floor(timestampMs / stretchMs);
      if (stretch === noted) continue;
      noted = stretch;
      this.#lastOfStretch.set(stretch, change);
    }
    if (this.#lastOfStretch.size > stretchesMax) this.noteAll();
  }

  /** Notes that anything may have changed. */
  noteAll(): void {
    this.#lastOfAll = ++this.last;
    this.#lastOfStretch.clear();
  }

  /** An instant of each stretch in which something has changed after a change; undefined when anything may have. O(stretches). */
  changedAfter(change: number): number[] | undefined {
    if (this.#lastOfAll > change) return undefined;
    const timestampsMs: number[] = [];
    for (const [stretch, last] of this.#lastOfStretch)
      if (last > change) timestampsMs.push(stretch * stretchMs);
    return timestampsMs;
  }

  /**
   * The first instant in a range from which on something may have changed after a change; infinite when nothing has. O(stretches).
   *
   * @param change - as {@link ChangeLog.last} was
   */
  firstChangedAfter(change: number, startMs: number, endMs: number): number {
    if (this.#lastOfAll > change) return startMs;
    let first = Number.POSITIVE_INFINITY;
    for (const [stretch, last] of this.#lastOfStretch) {
      const begin = stretch * stretchMs;
      if (last > change && begin <= endMs && begin + stretchMs > startMs) first = Math.min(first, begin);
    }
    return Math.max(first, startMs);
  }
}
