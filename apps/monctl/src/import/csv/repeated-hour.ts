const hourMs = 3_600_000;
const seriesMax = 100_000;

/**
 * Decides which instant a time is that the clocks show twice, when daylight saving time ends. It is the next one in the direction in
 * which the rows of its series go, if the row before is at most an hour away.
 */
export class RepeatedHour {
  /** By series: the last timestamp, and the step that led to it. */
  readonly #last = new Map<string, { timestampMs: number; stepMs: number }>();

  /**
   * Picks the timestamp of a row, and remembers it.
   *
   * @param key - stands for the row's series
   * @returns undefined if there is no instant, or the rows before do not decide between two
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
