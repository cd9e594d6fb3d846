const hourMs = 3_600_000;
const seriesMax = 100_000;

/**
 * Resolves local times that occur twice, when daylight saving time ends. It picks the instant that continues the direction of the
 * series' previous rows, provided that the previous row is at most an hour away.
 */
export class RepeatedHour {
  /** For each series, its last timestamp and the difference from the one before. */
  readonly #last = new Map<string, { timestampMs: number; stepMs: number }>();

  /**
   * Picks the timestamp of a row, and remembers it.
   *
   * @param key - identifies the row's series
   * @returns undefined if `instants` is empty, or if the previous rows do not decide between two
   */
  pick(key: string, instants: readonly number[]): number | undefined {
    const last = this.#last.get(key);
    const timestampMs =
      instants.length === 1
        ? instants[0]
        : last && nextOf(instants, last.timestampMs, Math.sign(last.stepMs));
    if (timestampMs === undefined) return undefined;
    if (last === undefined && this.#last.size === seriesMax) this.#last.clear();
    this.#last.set(key, { timestampMs, stepMs: timestampMs - (last?.timestampMs ?? timestampMs) });
    return timestampMs;
  }
}

/** The two instants are an hour apart, so at most one is within the next hour. */
function nextOf(instants: readonly number[], lastMs: number, direction: number): number | undefined {
  return instants.find((instantMs) => {
    const distanceMs = direction * (instantMs - lastMs);
    return distanceMs > 0 && distanceMs <= hourMs;
  });
}
