import { defineNumberRow, type NumberRow } from "../number-row.ts";

/** The interval counts as known after 3 gaps between reports, once the host has also reported for 2 intervals. */
const gapsMin = 3;
const knownIntervals = 2;
/** The approximate number of past intervals that the moving average covers. */
const memory = 20;
/** The minimum interval in milliseconds. Shorter ones are rounded up to it. */
const intervalMsMin = 500;
/**
 * How long a host may go without a report, in intervals. The minimum tolerates one lost report. Hosts with longer intervals get
 * up to the maximum, less the time of a scan, because Prometheus writes staleness markers 2.1 intervals after it stops scraping a
 * target, and may send them some seconds later.
 */
const silentIntervalsMin = 2.3;
const silentIntervalsMax = 2.75;
const scanMs = 250;
/** A host whose gaps deviate by more than this fraction of its interval is irregular, and may be silent for 10 intervals. */
const deviationMax = 0.35;
const irregularIntervals = 10;
/** A host with less deviation is regular. A gap of over 1.5 intervals then counts as a lost report, not as a longer interval. */
const regularDeviation = 0.2;
const lostIntervals = 1.5;
/** Gaps that differ by less than this factor count as similar. */
const alikeFactor = 1.4;
/** A run of at least 6 similar gaps that together last at least 2 intervals replaces the learned interval. */
const runGapsMin = 6;
const runIntervalsMin = 2;
/**
 * How long a host may be silent while its interval is unknown, in milliseconds. It is three times the longest common interval.
 */
const unknownSilentMs = 900_000;
/** A report is part of a backlog if its delay exceeds the usual one by two intervals plus this many milliseconds. */
const backlogMs = 5_000;
/**
 * A report is also part of a backlog if its timestamp advanced by more than twice the elapsed time plus this many milliseconds.
 */
const catchingUpMs = 500;
/** The rate at which the usual delay may grow, as a fraction of the elapsed time. */
const delayDrift = 0.1;
/** Reports that continue for less than this many milliseconds may be one burst of a sender with a much longer interval. */
const establishedAfterMs = 300_000;

/** The interval that one broker has learned for a host, as it passes it to another broker. */
export interface KnownRhythm {
  readonly intervalMs: number;
  /** For how long the host has reported. A value above {@link agedIntervals} intervals includes no silence. */
  readonly ageMs: number;
}

/** A host of this age, in intervals, keeps its known interval at another broker. */
export const agedIntervals: number = knownIntervals + 1;

const RhythmRow = defineNumberRow({
  firstMs: 0,
  lastMs: 0,
  /** The learned interval; 0 before the first gap. */
  intervalMs: 0,
  deviation: 0,
  weight: 0,
  gaps: 0,
  /** The count and total length of the current run of gaps that are similar to each other but not to the interval. */
  runGaps: 0,
  runMs: 0,
  /** The length of the last gap that counted as silence, and when it ended. */
  silentGapMs: 0,
  returnedMs: 0,
  /** The interval that the host has last kept for {@link establishedAfterMs} without an outage; 0 if there is none. */
  establishedMs: 0,
  /** The usual time from a report's timestamp to its arrival. It includes the clock offset between host and broker. */
  delayMs: 0,
  lastDelayMs: 0,
});

/**
 * Learns how often a host reports. It takes O(1) time for each report, and a few numbers of memory.
 *
 * The interval is a moving average of the gaps between timestamps. If a sender buffers reports, so that their arrival gaps differ
 * widely from those, the arrival gaps are used instead. Gaps are weighted by their length, so reports that arrive together, in a
 * batch or after an outage, hardly count. The average is geometric, so one long gap changes it little. A run of similar gaps that
 * differ from the average replaces it at once.
 */
export class ReportRhythm {
  readonly #row = new RhythmRow();

  constructor(atMs: number, delayMs = 0, known?: KnownRhythm) {
    this.restart(atMs, delayMs, known);
  }

  /** Where the rhythm keeps its numbers. Moving this row lets one object serve the hosts of a table. */
  get row(): NumberRow {
    return this.#row;
  }

  /**
   * Forgets all that was learned, and begins with a report.
   *
   * @param known - the interval that another broker has learned
   * @param formerMs - the host's interval before this broker began to watch it
   */
  restart(atMs: number, delayMs = 0, known?: KnownRhythm, formerMs = 0): void {
    const row = this.#row;
    row.establishedMs = formerMs;
    row.firstMs = atMs - (known?.ageMs ?? 0);
    row.lastMs = atMs;
    row.delayMs = row.lastDelayMs = delayMs;
    row.intervalMs = known?.intervalMs ?? 0;
    row.weight = row.gaps = known === undefined ? 0 : gapsMin;
    row.deviation = row.runGaps = row.runMs = row.silentGapMs = 0;
    row.returnedMs = Number.NEGATIVE_INFINITY;
  }

  /** When the last report arrived. */
  get lastMs(): number {
    return this.#row.lastMs;
  }

  /** The time from the timestamp of the last report to its arrival. */
  get lastDelayMs(): number {
    return this.#row.lastDelayMs;
  }

  /** The time from the first report to the last one. */
  get ageMs(): number {
    return this.#row.lastMs - this.#row.firstMs;
  }

  /** The usual time between two reports; undefined until it is known. */
  get intervalMs(): number | undefined {
    return this.#isKnown ? this.#row.intervalMs : undefined;
  }

  /** What to pass to the host's owner; undefined until the interval is known. */
  get known(): KnownRhythm | undefined {
    if (!this.#isKnown) return undefined;
    const { intervalMs, lastMs, returnedMs } = this.#row;
    const leastMs = agedIntervals * Math.max(intervalMs, intervalMsMin);
    return { intervalMs, ageMs: Math.min(this.ageMs, Math.max(lastMs - returnedMs, leastMs)) };
  }

  /** Whether the interval is known. That needs elapsed time as well as gaps, because a burst of reports reveals no interval. */
  get #isKnown(): boolean {
    return (
      this.#row.gaps >= gapsMin &&
      this.ageMs >= knownIntervals * Math.max(this.#row.intervalMs, intervalMsMin)
    );
  }

  /** How long the host may go without a report before it counts as silent. */
  get silentAfterMs(): number {
    // After a long gap, allow another one like it, because the host may have switched to a longer interval.
    const hasJustReturned = this.#row.lastMs === this.#row.returnedMs;
    const allowanceMs = hasJustReturned ? this.#row.silentGapMs * silentIntervalsMin : 0;
    return Math.max(this.usualSilentAfterMs, Math.min(unknownSilentMs, allowanceMs));
  }

  /** Like {@link silentAfterMs}, but without the allowance for the first report after a long gap. */
  get usualSilentAfterMs(): number {
    if (!this.#isKnown) return unknownSilentMs;
    const intervalMs = Math.max(this.#row.intervalMs, intervalMsMin);
    if (this.#row.deviation > deviationMax) return intervalMs * irregularIntervals;
    const usualMs = intervalMs * Math.max(silentIntervalsMin, 2 + 3 * this.#row.deviation);
    return Math.max(usualMs, intervalMs * silentIntervalsMax - scanMs);
  }

  /** Counts a report whose gap is not known, and learns nothing from it. */
  skipTo(atMs: number, delayMs = 0): void {
    this.#row.lastMs = Math.max(this.#row.lastMs, atMs);
    this.#row.lastDelayMs = delayMs;
  }

  /** Like {@link skipTo}, after a step of the host's clock. The new delay is the usual one from now on, and not that of a backlog. */
  rebase(atMs: number, delayMs: number): void {
    this.skipTo(atMs, delayMs);
    this.#row.delayMs = delayMs;
  }

  /**
   * Counts a report.
   *
   * @param atMs - when it arrived; one before the last is ignored
   * @param delayMs - the time since its timestamp
   */
  heard(atMs: number, delayMs = 0): void {
    const row = this.#row;
    const gapMs = atMs - row.lastMs;
    if (gapMs < 0) return;
    const isBacklog = delayMs - row.delayMs > 2 * Math.max(gapMs, row.intervalMs) + backlogMs;
    row.delayMs = Math.min(delayMs, row.delayMs + Math.min(gapMs, row.intervalMs) * delayDrift);
    const wasSilent = gapMs > this.silentAfterMs;
    const presentMs = row.lastMs - row.returnedMs;
    if (this.#isKnown && Math.min(presentMs, this.ageMs) >= establishedAfterMs)
      row.establishedMs = row.intervalMs;
    const isRepeated = presentMs < Math.min(gapMs, row.silentGapMs) / 2;
    // The time from the last timestamp to this one.
    const advanceMs = gapMs + row.lastDelayMs - delayMs;
    row.lastMs = atMs;
    row.lastDelayMs = delayMs;
    // The first reports have no usual delay to compare with, so a backlog is also detected by its fast-advancing timestamps.
    const isCatchingUp = advanceMs > 2 * gapMs + catchingUpMs;
    if (isBacklog || isCatchingUp || gapMs === 0 || advanceMs <= 0) return;
    if (wasSilent) {
      row.silentGapMs = gapMs;
      row.returnedMs = atMs;
      // A single outage counts only towards a run. Two in close succession indicate a longer interval, so learning starts again.
      if (!isRepeated) {
        this.#followRun(gapMs);
        return;
      }
      row.weight = 0;
      row.gaps = 0;
    }
    const stepMs = gapMs < 2 * advanceMs && advanceMs < 2 * gapMs ? advanceMs : gapMs;
    // If the host returns to its established interval, the long gaps were outages after all.
    if (row.gaps < gapsMin && row.silentGapMs > 0 && areAlike(stepMs, row.establishedMs)) {
      row.intervalMs = row.establishedMs;
      row.deviation = 0;
      row.weight = row.gaps = gapsMin;
    }
    this.#learn(stepMs);
    this.#followRun(stepMs);
  }

  /**
   * Tracks runs of similar gaps, and adopts a run's mean as the interval. The run must outlast the interval, which excludes
   * bursts.
   */
  #followRun(gapMs: number): void {
    const row = this.#row;
    const continues = row.runGaps > 0 && areAlike(gapMs, row.runMs / row.runGaps);
    if (!continues) {
      row.runGaps = 0;
      row.runMs = 0;
    }
    if (!continues && areAlike(gapMs, row.intervalMs)) return;
    row.runGaps++;
    row.runMs += gapMs;
    if (row.runGaps < runGapsMin || row.runMs < runIntervalsMin * row.intervalMs) return;
    row.intervalMs = row.runMs / row.runGaps;
    row.deviation = 0;
    row.weight = Math.min(memory, row.runGaps);
    row.runGaps = 0;
  }

  #learn(gapMs: number): void {
    const row = this.#row;
    row.gaps = Math.min(row.gaps + 1, gapsMin);
    const weight = gapMs / row.intervalMs;
    // If one gap is much longer than all earlier ones together, those came from a backlog. Start again from this gap.
    if (row.weight === 0 || weight > 2 * row.weight) {
      row.intervalMs = gapMs;
      row.deviation = 0;
      row.weight = 1;
      return;
    }
    const share = weight / (row.weight + weight);
    const difference = Math.log(weight);
    const isLost = weight > lostIntervals && row.weight > gapsMin && row.deviation < regularDeviation;
    if (!isLost) row.intervalMs *= Math.exp(share * difference);
    row.deviation += share * (Math.abs(difference) - row.deviation);
    row.weight = Math.min(memory, row.weight + weight);
  }
}

function areAlike(aMs: number, bMs: number): boolean {
  return aMs < bMs * alikeFactor && bMs < aMs * alikeFactor;
}
