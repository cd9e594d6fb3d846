/** The number of counters that are watched at a time. */
const slotCount = 65_536;
/** A counter is forgotten after this time without a sample, and so is a fall that is not followed by a return. */
const memoryMs = 600_000;
const returnsMin = 3;

/** The offsets of a slot's numbers. */
const at = {
  key: 0,
  seenMs: 1,
  timestampMs: 2,
  highest: 3,
  highestMs: 4,
  hasFallen: 5,
  returns: 6,
  returnedMs: 7,
} as const;
const slotLength = 8;

/**
 * Detects counters that keep falling and returning to their highest value, as they do when two senders write one series at different
 * timestamps. The senders may use different brokers, so only the broker that stores the series sees both.
 *
 * A watched counter keeps its slot while it is written. With more counters than slots, a share of each sender's counters is watched.
 */
export class AlternatingCounters {
  /** For each slot, the offset of its numbers, or 0 if it was never used. Most brokers use few of the slots. */
  readonly #offsets = new Int32Array(slotCount);
  #numbers = new Float64Array(1_024 * slotLength);
  #lastOffset = 0;

  /**
   * Adds a sample of the series with the hashes `first` and `second`.
   *
   * @returns whether the counter has returned, and has done so several times lately
   */
  add(first: number, second: number, timestampMs: number, value: number, nowMs: number): boolean {
    const slot = this.#offsets[first & (slotCount - 1)] || this.#begin(first & (slotCount - 1));
    const slots = this.#numbers;
    const isLive = slots[slot + at.timestampMs] !== 0 && nowMs - slots[slot + at.seenMs]! < memoryMs;
    if (!isLive) slots.fill(0, slot, slot + slotLength);
    // Retries and imports have older values, which are no falls.
    else if (slots[slot + at.key] !== second || timestampMs <= slots[slot + at.timestampMs]!) return false;
    slots[slot + at.key] = second;
    slots[slot + at.seenMs] = nowMs;
    slots[slot + at.timestampMs] = timestampMs;
    if (value < slots[slot + at.highest]!) {
      const isReset = nowMs - slots[slot + at.highestMs]! >= memoryMs;
      slots[slot + at.hasFallen] = isReset ? 0 : 1;
      if (!isReset) return false;
    }
    slots[slot + at.highest] = value;
    slots[slot + at.highestMs] = nowMs;
    if (slots[slot + at.hasFallen] === 0) return false;
    slots[slot + at.hasFallen] = 0;
    const returns = nowMs - slots[slot + at.returnedMs]! < memoryMs ? slots[slot + at.returns]! + 1 : 1;
    slots[slot + at.returns] = returns;
    slots[slot + at.returnedMs] = nowMs;
    return returns >= returnsMin;
  }

  /** Makes room for the numbers of a slot. @returns their offset */
  #begin(index: number): number {
    this.#lastOffset += slotLength;
    if (this.#lastOffset === this.#numbers.length) {
      const grown = new Float64Array(Math.min(2 * this.#numbers.length, (slotCount + 1) * slotLength));
      grown.set(this.#numbers);
      this.#numbers = grown;
    }
    this.#offsets[index] = this.#lastOffset;
    return this.#lastOffset;
  }
}
