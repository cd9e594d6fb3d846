/** The part of {@link RetiredSeries} that a store persists. */
export interface RetiredOutline {
  /** No retired series has a later sample. */
  readonly untilMs: number;
  /** A lower bound on their last timestamps. A trim up to this time removes none of them. */
  readonly oldestMs: number;
  readonly count: number;
  /** False while the series have to be counted again. */
  readonly isExact: boolean;
}

/**
 * What a catalogue keeps of the series that it has retired from one host. They still exist: the store finds them by their samples,
 * as the series with a label `instance` that the catalogue lacks.
 */
export class RetiredSeries implements RetiredOutline {
  untilMs: number;
  oldestMs: number;
  /** It includes the {@link unchecked} series that have resumed, which are thus counted twice. */
  count: number;
  isExact: boolean;
  /** The numbers of the series that have entered the catalogue and may be retired ones. The store has yet to look them up. */
  readonly unchecked: Set<number> = new Set();
  /** Increases whenever a count that is under way becomes outdated. */
  version = 0;

  constructor({ untilMs, oldestMs, count, isExact }: RetiredOutline) {
    this.untilMs = untilMs;
    this.oldestMs = oldestMs;
    this.count = count;
    this.isExact = isExact;
  }

  /** A lower bound on the number of retired series. Limits use it, so that an overcount refuses nothing. */
  get countMin(): number {
    return this.isExact ? Math.max(0, this.count - this.unchecked.size) : 0;
  }

  /** Records that series may have been removed or have resumed, without saying which. */
  invalidateCount(): void {
    this.isExact = false;
    this.version++;
  }
}

/** When the series of a host retire. */
export interface RetirementAges {
  /** The minimum age of a last value that is a stale marker. */
  readonly staleMs: number;
  /** The minimum age of any other last value. */
  readonly silentMs: number;
}
