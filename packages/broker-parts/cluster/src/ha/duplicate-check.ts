import { type SeriesBudget, unwatched } from "./series-evidence.ts";
import { type StoredTarget, TargetEvidence } from "./target-evidence.ts";

/** Asks what a broker has stored of a target, and of some of its series. */
export interface TargetQuestion {
  readonly target: string;
  readonly series: number[];
}

/** Returns each other broker's responses in the order of the questions, or undefined if some are missing. */
export type AskBrokers = (
  questions: TargetQuestion[],
) => Promise<readonly (readonly StoredTarget[])[] | undefined>;

/** The clocks and the setting of a {@link DuplicateCheck}. */
export interface DuplicateCheckDeps {
  /** Whole milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly monotonicNow: () => number;
  readonly failoverTimeoutMs: () => number;
}

/** Further targets are not checked. */
const targetsMax = 50_000;
const questionsMax = 1_000;
/** A request takes no further question once it has this many series. */
const askedSeriesMax = 20_000;
/** Bounds the discarded series that a broker follows, and also those that it watches. */
const seriesMax = 1_000_000;
const recentMs = 600_000;

/** Verifies in the background that discarded samples are duplicates. Any broker may have stored the other replica's. */
export class DuplicateCheck {
  readonly #deps: DuplicateCheckDeps;
  readonly #targets = new Map<string, TargetEvidence>();
  /** The targets with samples that were discarded after their last check, oldest first. */
  readonly #unchecked = new Set<string>();
  /** By target, the newest stored timestamp of each series that a broker has asked about. */
  readonly #watched = new Map<string, Map<number, number>>();
  #watchedCount = 0;
  readonly #budget: SeriesBudget = { left: seriesMax };
  /** Since when this broker has recorded every target that it has stored. */
  #watchingAtMs: number;
  #rotatedAtMs: number;

  constructor(deps: DuplicateCheckDeps) {
    this.#deps = deps;
    this.#watchingAtMs = this.#rotatedAtMs = deps.monotonicNow();
  }

  evidenceOf(target: string): Readonly<TargetEvidence> | undefined {
    return this.#targets.get(target);
  }

  stored(target: string, timestampMs: number, series: readonly number[]): void {
    this.#track(target)?.stored(timestampMs, this.#deps.monotonicNow());
    const watched = this.#watched.get(target);
    if (watched === undefined) return;
    for (const hash of series)
      if (timestampMs > (watched.get(hash) ?? timestampMs)) watched.set(hash, timestampMs);
  }

  discarded(target: string, timestampMs: number, series: readonly number[]): void {
    const { now, monotonicNow, failoverTimeoutMs } = this.#deps;
    // The duplicates of an old backlog may be forgotten already.
    const evidence = timestampMs > now() - recentMs ? this.#track(target) : undefined;
    if (evidence === undefined) return;
    evidence.discarded(timestampMs, monotonicNow(), failoverTimeoutMs());
    evidence.series.discarded(timestampMs, series, this.#budget);
    this.#unchecked.add(target);
  }

  respond({ target, series }: TargetQuestion): StoredTarget {
    const { storedAtMs = Number.NEGATIVE_INFINITY, storedMs = 0 } = this.#targets.get(target) ?? {};
    const hasStored = Number.isFinite(storedAtMs);
    return {
      newestMs: hasStored ? storedMs : 0,
      quietMs: this.#deps.monotonicNow() - (hasStored ? storedAtMs : this.#watchingAtMs),
      seriesNewestMs: this.#watch(target, series),
    };
  }

  /** Checks the targets that are due. Calls must not overlap. @returns the checked targets */
  async run(ask: AskBrokers): Promise<string[]> {
    this.#expire();
    const timeoutMs = this.#deps.failoverTimeoutMs();
    const questions: TargetQuestion[] = [];
    let seriesCount = 0;
    for (const target of this.#unchecked) {
      this.#unchecked.delete(target);
      const series = this.#targets.get(target)?.question(timeoutMs);
      if (series === undefined) continue;
      seriesCount += series.length;
      if (questions.push({ target, series }) === questionsMax || seriesCount >= askedSeriesMax) break;
    }
    const others = questions.length > 0 ? await ask(questions) : undefined;
    if (others === undefined) return [];
    const atMs = this.#deps.monotonicNow();
    for (const [i, question] of questions.entries()) {
      const responses = [this.respond(question), ...others.flatMap((all) => all[i] ?? [])];
      const evidence = this.#targets.get(question.target)!;
      evidence.judge(question.series, responses, atMs, timeoutMs);
      // The next write acts on this result, so it is kept current.
      if (evidence.isUnstored && atMs - evidence.discardedAtMs < recentMs)
        this.#unchecked.add(question.target);
    }
    return questions.map(({ target }) => target);
  }

  /** Returns what is known of some series, and watches them from now on. */
  #watch(target: string, series: readonly number[]): number[] {
    const watched = this.#watched.get(target) ?? new Map<number, number>();
    const timestamps = series.map((hash) => watched.get(hash) ?? unwatched);
    for (const hash of series)
      if (!watched.has(hash) && this.#watchedCount++ < seriesMax) watched.set(hash, 0);
    if (watched.size > 0) this.#watched.set(target, watched);
    return timestamps;
  }

  #track(target: string): TargetEvidence | undefined {
    if (!this.#targets.has(target)) {
      if (this.#targets.size < targetsMax) this.#targets.set(target, new TargetEvidence());
      else this.#watchingAtMs = this.#deps.monotonicNow();
    }
    return this.#targets.get(target);
  }

  #expire(): void {
    const atMs = this.#deps.monotonicNow();
    const oldestAtMs = atMs - recentMs - 2 * this.#deps.failoverTimeoutMs();
    if (this.#rotatedAtMs > oldestAtMs) return;
    this.#rotatedAtMs = atMs;
    this.#watched.clear();
    this.#watchedCount = 0;
    this.#budget.left = seriesMax;
    const nowMs = this.#deps.now();
    // Brokers with the same salt ask about the same series, so that fewer are watched.
    const salt = Math.imul(Math.floor(nowMs / recentMs), 0x9e37_79b1);
    for (const [target, { storedAtMs, discardedAtMs, series }] of this.#targets) {
      series.renew(nowMs - recentMs, salt);
      if (Math.max(storedAtMs, discardedAtMs) < oldestAtMs) this.#targets.delete(target);
      else this.#budget.left -= series.size;
    }
  }
}
