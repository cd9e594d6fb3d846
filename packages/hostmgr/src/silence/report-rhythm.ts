/** Gaps that are needed before an interval is known, and for how many intervals the host has to have reported. */
const gapsMin = 3;
const knownIntervals = 2;
/** Weight of the past against a gap of one interval: so many intervals are averaged. */
const memory = 20;
/** Shorter intervals count as this one, in milliseconds. */
const intervalMsMin = 500;
/**
 * How long a host may be silent, in intervals: one report may be lost. With longer intervals it may be silent for nearly three, less
 * the time that a scan takes: Prometheus announces after 2.1 that it no longer scrapes a host, and may send that some seconds later.
 */
const silentIntervalsMin = 2.3;
const silentIntervalsMax = 2.75;
const scanMs = 250;
/** More deviation than this, as a part of the interval, is no rhythm; then a host may be silent for many intervals. */
const deviationMax = 0.35;
const irregularIntervals = 10;
/** With less deviation a host is regular: a gap of more than so many intervals is a lost report, and no longer interval. */
const regularDeviation = 0.2;
const lostIntervals = 1.5;
/** Gaps that differ by less than this factor are alike. */
const alikeFactor = 1.4;
/** So many gaps that are alike, and last for so many intervals together, are a new rhythm. */
const runGapsMin = 6;
const runIntervalsMin = 2;
/** How long a host may be silent while its interval is unknown, in milliseconds: three times the longest usual one. */
const unknownSilentMs = 900_000;
/** A report that is this much older than usual belongs to a backlog, in milliseconds, beside two intervals. */
const backlogMs = 5_000;
/** Timestamps that advance faster than time by more than this belong to a backlog, in milliseconds. */
const catchingUpMs = 500;
/** How fast a longer delay becomes the usual one, as a part of the time in which the host reports. */
const delayDrift = 0.1;

/** What a broker has learned of a host, for another broker. */
export interface KnownRhythm {
  readonly intervalMs: number;
  /** For how long the host has reported. */
  readonly ageMs: number;
}

/**
 * How often a host reports, learned from the timestamps of its reports. O(1) for each report, and a few numbers in memory.
 *
 * The interval is a mean of the gaps between timestamps, weighted by their length. Where a sender holds reports back, so that they
 * arrive at very different gaps, those gaps count instead.
 * Reports that arrive together, in a batch or after
 * an outage, take next to no time, and so hardly count. The mean is that of logarithms, so that one long gap changes little.
 * Several gaps in a row that are alike, and unlike the mean, replace it at once.
 */
export class ReportRhythm {
  #firstMs = 0;
  #lastMs = 0;
  /** 0 while there is none. */
  #intervalMs = 0;
  #deviation = 0;
  #weight = 0;
  #gaps = 0;
  /** The last gaps, while they are alike and unlike the interval: how many, and their sum. */
  #runGaps = 0;
  #runMs = 0;
  /** The last gap for which the host was silent, and when it ended. */
  #silentGapMs = 0;
  #returnedMs = Number.NEGATIVE_INFINITY;
  /** The usual time from a report's timestamp to its arrival. Contains the difference of the clocks. */
  #delayMs: number;
  #lastDelayMs: number;

  /** @param known - as another broker has learned it */
  constructor(atMs: number, delayMs = 0, known?: KnownRhythm) {
    this.#firstMs = atMs - (known?.ageMs ?? 0);
    this.#lastMs = atMs;
    this.#delayMs = delayMs;
    this.#lastDelayMs = delayMs;
    if (known === undefined) return;
    this.#intervalMs = known.intervalMs;
    this.#weight = gapsMin;
    this.#gaps = gapsMin;
  }

  /** When the last report arrived. */
  get lastMs(): number {
    return this.#lastMs;
  }

  /** The time from the first report to the last one. */
  get ageMs(): number {
    return this.#lastMs - this.#firstMs;
  }

  /** The usual time between two reports; undefined until it is known. */
  get intervalMs(): number | undefined {
    return this.#isKnown ? this.#intervalMs : undefined;
  }

  /** Reports that arrive at once say nothing yet. */
  get #isKnown(): boolean {
    return this.#gaps >= gapsMin && this.ageMs >= knownIntervals * Math.max(this.#intervalMs, intervalMsMin);
  }

  /** For how long the host may be silent. */
  get silentAfterMs(): number {
    if (!this.#isKnown) return unknownSilentMs;
    const intervalMs = Math.max(this.#intervalMs, intervalMsMin);
    if (this.#deviation > deviationMax) return intervalMs * irregularIntervals;
    const usualMs = intervalMs * Math.max(silentIntervalsMin, 2 + 3 * this.#deviation);
    // After a long gap the host may have become slower: the next gap shows it.
    const hasJustReturned = this.#lastMs === this.#returnedMs;
    const patienceMs = hasJustReturned ? this.#silentGapMs * silentIntervalsMin : 0;
    return Math.max(usualMs, intervalMs * silentIntervalsMax - scanMs, Math.min(unknownSilentMs, patienceMs));
  }

  /** Counts a report whose gap is not known, and learns nothing from it. */
  skipTo(atMs: number, delayMs = 0): void {
    this.#lastMs = Math.max(this.#lastMs, atMs);
    this.#lastDelayMs = delayMs;
  }

  /**
   * Counts a report.
   *
   * @param atMs - when it arrived; one before the last is ignored
   * @param delayMs - the time since its timestamp
   */
  heard(atMs: number, delayMs = 0): void {
    const gapMs = atMs - this.#lastMs;
    if (gapMs < 0) return;
    const isBacklog = delayMs - this.#delayMs > 2 * Math.max(gapMs, this.#intervalMs) + backlogMs;
    this.#delayMs = Math.min(delayMs, this.#delayMs + Math.min(gapMs, this.#intervalMs) * delayDrift);
    const wasSilent = gapMs > this.silentAfterMs;
    const isRepeated = this.#lastMs - this.#returnedMs < Math.min(gapMs, this.#silentGapMs) / 2;
    // The time from the last timestamp to this one.
    const advanceMs = gapMs + this.#lastDelayMs - delayMs;
    this.#lastMs = atMs;
    this.#lastDelayMs = delayMs;
    // The first reports of a host may be a backlog, too: it is known by its timestamps.
    const isCatchingUp = advanceMs > 2 * gapMs + catchingUpMs;
    if (isBacklog || isCatchingUp || gapMs === 0 || advanceMs <= 0) return;
    if (wasSilent) {
      this.#silentGapMs = gapMs;
      this.#returnedMs = atMs;
      // An outage says nothing of the rhythm, and two of them with only a short time between them are a new one.
      if (!isRepeated) return;
      this.#weight = 0;
      this.#gaps = 0;
    }
    const stepMs = gapMs < 2 * advanceMs && advanceMs < 2 * gapMs ? advanceMs : gapMs;
    this.#learn(stepMs);
    this.#followRun(stepMs);
  }

  /** Replaces the interval by that of a run of gaps. The run has to outlast the interval, which a burst of reports does not. */
  #followRun(gapMs: number): void {
    const continues = this.#runGaps > 0 && areAlike(gapMs, this.#runMs / this.#runGaps);
    if (!continues) {
      this.#runGaps = 0;
      this.#runMs = 0;
    }
    if (!continues && areAlike(gapMs, this.#intervalMs)) return;
    this.#runGaps++;
    this.#runMs += gapMs;
    if (this.#runGaps < runGapsMin || this.#runMs < runIntervalsMin * this.#intervalMs) return;
    this.#intervalMs = this.#runMs / this.#runGaps;
    this.#deviation = 0;
    this.#weight = Math.min(memory, this.#runGaps);
    this.#runGaps = 0;
  }

  #learn(gapMs: number): void {
    this.#gaps = Math.min(this.#gaps + 1, gapsMin);
    const weight = gapMs / this.#intervalMs;
    // A gap that is longer than all that was heard before says more than that: it began with a backlog.
    if (this.#weight === 0 || weight > 2 * this.#weight) {
      this.#intervalMs = gapMs;
      this.#deviation = 0;
      this.#weight = 1;
      return;
    }
    const share = weight / (this.#weight + weight);
    const difference = Math.log(weight);
    const isLost = weight > lostIntervals && this.#weight > gapsMin && this.#deviation < regularDeviation;
    if (!isLost) this.#intervalMs *= Math.exp(share * difference);
    this.#deviation += share * (Math.abs(difference) - this.#deviation);
    this.#weight = Math.min(memory, this.#weight + weight);
  }
}

function areAlike(aMs: number, bMs: number): boolean {
  return aMs < bMs * alikeFactor && bMs < aMs * alikeFactor;
}
