/** A broker's response for a series that it was not watching before the question. */
export const unwatched = -1;

/** How many more series a broker may keep in memory. All targets share it. */
export interface SeriesBudget {
  left: number;
}

interface DiscardedSeries {
  newestMs: number;
  /** No broker has stored a later sample. It is undefined before the first check. */
  sinceMs: number | undefined;
  /** How many scrapes were discarded since one was stored. */
  scrapes: number;
  wasStored: boolean;
}

const sampleSize = 16;
const seriesMax = 20_000;
/** Either replica may see a short-lived series that the other misses. */
const scrapesMin = 4;
/** Replicas that scrape themselves differ in a few series, which is no reason for a warning. */
const foreignShareMin = 0.1;

/**
 * Finds the extra series of a target: those that other replicas keep sending, and the elected one does not. It follows a sample of the
 * discarded series until one is extra, and then all of them. Series are hashes. Times are timestamps of samples, so that the series of a
 * delayed replica do not look extra.
 */
export class SeriesEvidence {
  readonly extra: Set<number> = new Set();
  /** Whether the last check found that many series were never stored, as with two shards or two pairs. */
  hasNewLoss = false;
  readonly #series = new Map<number, DiscardedSeries>();
  /** The series with the lowest values of `hash ^ #salt`, in ascending order. */
  #sample: number[] = [];
  #salt = 0;
  #followsAll = false;
  #foreignCount = 0;

  get size(): number {
    return this.#series.size;
  }

  discarded(timestampMs: number, hashes: readonly number[], budget: SeriesBudget): void {
    for (const hash of hashes) {
      const series = this.#series.get(hash);
      if (series === undefined) {
        if (this.#makeRoom(hash, budget))
          this.#series.set(hash, { newestMs: timestampMs, sinceMs: undefined, scrapes: 0, wasStored: false });
      } else if (timestampMs > series.newestMs) {
        series.newestMs = timestampMs;
        series.scrapes++;
      }
    }
  }

  question(): number[] {
    return [...this.#series.keys()];
  }

  /**
   * @param responses for each broker, the newest stored timestamp of each series
   * @param targetMs the newest stored timestamp of the whole target
   * @param waitMs for how long a series must have been missing
   */
  judge(hashes: readonly number[], responses: readonly number[][], targetMs: number, waitMs: number): void {
    let foreignCount = 0;
    for (const [i, hash] of hashes.entries()) {
      const series = this.#series.get(hash);
      if (series === undefined) continue;
      const timestamps = responses.map((response) => response[i] ?? unwatched);
      const storedMs = Math.max(...timestamps);
      series.wasStored ||= storedMs > 0;
      if (series.sinceMs === undefined || storedMs > series.sinceMs) {
        series.sinceMs = Math.max(storedMs, series.sinceMs ?? Math.max(series.newestMs, targetMs));
        series.scrapes = 0;
        this.extra.delete(hash);
      }
      if (timestamps.includes(unwatched)) series.sinceMs = Math.max(series.sinceMs, targetMs);
      const missingMs = Math.min(series.newestMs, targetMs) - series.sinceMs;
      if (series.scrapes >= scrapesMin && missingMs >= waitMs) this.extra.add(hash);
      // The sample is too small to estimate a share.
      if (this.#followsAll && this.extra.has(hash) && !series.wasStored) foreignCount++;
    }
    this.hasNewLoss = foreignCount > this.#foreignCount && foreignCount >= foreignShareMin * this.size;
    this.#foreignCount = foreignCount;
    this.#followsAll ||= this.extra.size > 0;
  }

  /** Forgets the series that ended before `oldestMs`, and begins another sample. */
  renew(oldestMs: number, salt: number): void {
    this.#followsAll = this.extra.size > 0;
    this.#sample = [];
    this.#salt = salt;
    for (const [hash, { newestMs, wasStored }] of this.#series) {
      if (newestMs >= oldestMs && (this.#followsAll || !wasStored)) continue;
      this.#series.delete(hash);
      this.extra.delete(hash);
    }
  }

  #makeRoom(hash: number, budget: SeriesBudget): boolean {
    if (this.size >= seriesMax) return false;
    if (this.#followsAll) return budget.left-- > 0;
    const salt = this.#salt;
    if (this.#sample.length === sampleSize) {
      if ((hash ^ salt) > (this.#sample.at(-1)! ^ salt)) return false;
      this.#series.delete(this.#sample.pop()!);
    } else if (budget.left-- <= 0) return false;
    this.#sample.push(hash);
    this.#sample.sort((a, b) => (a ^ salt) - (b ^ salt));
    return true;
  }
}
