import { SeriesEvidence } from "./series-evidence.ts";

/** What one broker has stored of a target. */
export interface StoredTarget {
  /** The newest timestamp, or 0 if it has stored nothing. */
  readonly newestMs: number;
  /** For how long it has stored nothing. This is at most the time for which it has been watching. */
  readonly quietMs: number;
  /** For each series in question, the newest timestamp that it has stored while watching it, or 0, or `unwatched`. */
  readonly seriesNewestMs: number[];
}

/**
 * Decides whether the discarded samples of one target are duplicates. Names that end in `AtMs` are monotonic times of arrival, and
 * the others are timestamps of samples.
 */
export class TargetEvidence {
  /** Whether no replica of the target is being stored, although one sends it. */
  isUnstored = false;
  readonly series: SeriesEvidence = new SeriesEvidence();
  /** The newest stored timestamp, or 0. */
  storedMs = 0;
  storedAtMs: number = Number.NEGATIVE_INFINITY;
  discardedAtMs: number = Number.NEGATIVE_INFINITY;
  /** An estimate of the scrape interval, or 0 before the second discarded scrape. */
  intervalMs = 0;
  #discardedMs = 0;
  /** Since when samples were discarded without interruption, and none were stored. */
  #quietAtMs = 0;
  #askedAtMs = Number.NEGATIVE_INFINITY;

  stored(timestampMs: number, atMs: number): void {
    this.storedMs = Math.max(this.storedMs, timestampMs);
    this.storedAtMs = this.#quietAtMs = atMs;
    this.isUnstored = false;
  }

  discarded(timestampMs: number, atMs: number, timeoutMs: number): void {
    if (this.#discardedMs > 0 && timestampMs > this.#discardedMs)
      this.intervalMs = Math.max(timestampMs - this.#discardedMs, this.intervalMs / 2);
    // After an outage of mon, the elected replica needs time to resume too.
    if (atMs - this.discardedAtMs >= this.intervalMs + timeoutMs) this.#quietAtMs = atMs;
    this.#discardedMs = Math.max(this.#discardedMs, timestampMs);
    this.discardedAtMs = atMs;
  }

  /** Returns the series to ask all brokers about, or undefined if there is no reason to ask. */
  question(timeoutMs: number): number[] | undefined {
    if (this.discardedAtMs - this.#askedAtMs >= timeoutMs / 2) {
      this.#askedAtMs = this.discardedAtMs;
      return this.series.question();
    }
    return this.#looksUnstored(timeoutMs) ? [] : undefined;
  }

  /** Takes the responses of all brokers, including this one, to a {@link question}. */
  judge(
    series: readonly number[],
    responses: readonly StoredTarget[],
    atMs: number,
    timeoutMs: number,
  ): void {
    for (const { newestMs, quietMs } of responses) {
      this.storedMs = Math.max(this.storedMs, newestMs);
      this.#quietAtMs = Math.max(this.#quietAtMs, atMs - quietMs);
    }
    this.isUnstored = this.#looksUnstored(timeoutMs);
    if (series.length === 0) return;
    const timestamps = responses.map(({ seriesNewestMs }) => seriesNewestMs);
    this.series.judge(series, timestamps, this.storedMs, this.intervalMs + timeoutMs);
  }

  #looksUnstored(timeoutMs: number): boolean {
    return this.#discardedMs > this.storedMs + this.intervalMs && this.#isOverdue(this.#quietAtMs, timeoutMs);
  }

  /** Whether the elected replica has had the time to scrape and to send, while the other kept writing. */
  #isOverdue(sinceAtMs: number, timeoutMs: number): boolean {
    return this.discardedAtMs - sinceAtMs >= this.intervalMs + timeoutMs;
  }
}
