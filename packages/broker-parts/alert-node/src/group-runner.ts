import type { GroupEvaluator } from "@mon/alerts";
import { type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";

/** A rule group, or any other periodic job that can restore its state from the store. */
export type Evaluated = Pick<GroupEvaluator, "evaluate" | "restore">;

/** The dependencies and schedule of a {@link GroupRunner}. */
export interface GroupRunnerDeps<Evaluator extends Evaluated> {
  /** The group's name, which is the same at every broker. */
  readonly key: string;
  readonly intervalMs: number;
  /** How often the runner checks whether the group has become this broker's, if that is shorter than the interval. */
  readonly checkEveryMs?: () => number;
  /** Returns the timestamp for the first evaluation after a restore at `atMs`. Default: `atMs`. */
  readonly firstEvaluationMs?: (evaluator: Evaluator, atMs: number) => number;
  /** When this number changes, the group is restored and evaluated at the next check, as after a takeover. Default: constant. */
  readonly revision?: () => number;
  readonly create: () => Evaluator;
  /** Whether this broker evaluates the group now. */
  readonly isOwn: () => boolean;
  /** While this returns false the group is restored, and not evaluated. Default: always true. */
  readonly mayEvaluate?: () => boolean;
  /** Awaited after each evaluation, with its timestamp. */
  readonly evaluated?: (evaluator: Evaluator, atMs: number) => Promise<void>;
  /** Called after each evaluation and each restore. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** After this many failed restores in a row a group is evaluated anyway, because a missed alert is worse than a repeated one. */
const failedRestoresMax = 3;
/** An overloaded broker loses contact with the others during every evaluation. After this many in a row, the next one counts anyway. */
const outdatedRunsMax = 2;

/**
 * Evaluates a group at each interval while this broker owns it. Evaluation times are aligned, so they are the same on every
 * broker. When this broker becomes the owner, it restores the stored states and evaluates the group at the next ownership
 * check, however long the interval is.
 */
export class GroupRunner<Evaluator extends Evaluated = GroupEvaluator> {
  readonly #deps: GroupRunnerDeps<Evaluator>;
  #evaluator: Evaluator | undefined;
  #timer: Timer | undefined;
  #timerAtMs = 0;
  #running: Promise<void> = Promise.resolve();
  #intervalMs: number;
  /** The revision at which the group was last restored for an evaluation; undefined before the first one. */
  #revision: number | undefined;
  #failedRestores = 0;
  #outdatedRuns = 0;
  /** When the run in progress began, by the monotonic clock. */
  #runningSinceMs: number | undefined;
  #lastDurationMs = 0;
  #isFailing = false;
  #isStopped = false;
  #isTakingOver = false;

  constructor(deps: GroupRunnerDeps<Evaluator>) {
    this.#deps = deps;
    this.#intervalMs = deps.intervalMs;
  }

  get intervalMs(): number {
    return this.#intervalMs;
  }

  /** Changes the interval and reschedules the timer. Alert states are kept. */
  setInterval(intervalMs: number): void {
    this.#intervalMs = intervalMs;
    // During startup or an evaluation, the next timer is set when that finishes.
    if (this.#timer === undefined || this.#timerAtMs <= this.#deps.clock.now()) return;
    this.#timer.cancel();
    this.#arm();
  }

  /** The group's evaluator, or undefined while another broker owns the group. */
  get evaluator(): Evaluator | undefined {
    return this.#evaluator;
  }

  /** Whether the group has just become this broker's, and its alerts are still being read from the store. */
  get isTakingOver(): boolean {
    return this.#isTakingOver;
  }

  /** Whether the group's results must be discarded until it is restored again. */
  get isOutdated(): boolean {
    return this.#hasNewRevision && this.#outdatedRuns < outdatedRunsMax;
  }

  get #hasNewRevision(): boolean {
    return this.#revision !== undefined && this.#revision !== (this.#deps.revision?.() ?? 0);
  }

  /** Whether the last evaluation, or the one in progress, has taken longer than the interval. */
  get isLate(): boolean {
    const nowMs = monotonicNow(this.#deps.clock);
    return Math.max(this.#lastDurationMs, nowMs - (this.#runningSinceMs ?? nowMs)) > this.#intervalMs;
  }

  start(): void {
    this.#arm();
  }

  /**
   * Starts the runner. If this broker owns the group, the evaluator is created at once, so that the group can be listed.
   *
   * @param replaced - resolves when the runners that this one replaces have stopped; their last states are then restored
   */
  startRestored(replaced: Promise<unknown>): void {
    const { create, isOwn, clock } = this.#deps;
    if (isOwn()) this.#evaluator = create();
    this.#running = replaced
      .then(() => this.#try(() => this.#restore(clock.now())))
      .finally(() => this.#arm());
  }

  /** Stops the runner, and waits for the evaluation in progress. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.idle();
  }

  /** Resolves when no evaluation is in progress. */
  async idle(): Promise<void> {
    await this.#running;
  }

  #arm(): void {
    if (this.#isStopped) return;
    const { clock, checkEveryMs } = this.#deps;
    const intervalMs = this.#intervalMs;
    const checkMs = Math.min(intervalMs, checkEveryMs?.() ?? intervalMs);
    const dueMs = this.#lastAlignedMs(intervalMs) + intervalMs;
    const nextMs = Math.min(dueMs, this.#lastAlignedMs(checkMs) + checkMs);
    this.#timerAtMs = nextMs;
    this.#timer = clock.setTimeout(() => {
      this.#timer = undefined;
      // After a stall, missed evaluations are skipped and only the latest one runs.
      const isDue = Math.max(nextMs, clock.now()) >= dueMs;
      const atMs = Math.max(isDue ? dueMs : nextMs, this.#lastAlignedMs(isDue ? intervalMs : checkMs));
      this.#running = this.#try(() => this.#run(atMs, isDue)).finally(() => this.#arm());
    }, nextMs - clock.now());
  }

  /** Returns the latest multiple of a period. All groups use the same times, so that their queries can share reads. */
  #lastAlignedMs(periodMs: number): number {
    return Math.floor(this.#deps.clock.now() / periodMs) * periodMs;
  }

  /** Runs `work` and catches its error. Of consecutive failures, only the first is logged. */
  async #try(work: () => Promise<void>): Promise<void> {
    const { logger, key } = this.#deps;
    try {
      await work();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing && !this.#isStopped)
        logger.warn(
          { group: key, err: error },
          "could not read or write the series of a group: trying again at each interval",
        );
      this.#isFailing = true;
    }
  }

  async #run(atMs: number, isDue: boolean): Promise<void> {
    const { create, isOwn, clock } = this.#deps;
    if (!isOwn()) {
      this.#evaluator = undefined;
      this.#revision = undefined;
      return;
    }
    const isFirst = this.#revision === undefined || this.#hasNewRevision;
    if (!isFirst && !isDue) return;
    this.#isTakingOver = this.#evaluator === undefined;
    this.#evaluator ??= create();
    const sinceMs = monotonicNow(clock);
    this.#runningSinceMs = sinceMs;
    try {
      await (isFirst ? this.#takeOver(this.#evaluator, atMs) : this.#evaluate(this.#evaluator, atMs));
    } finally {
      this.#lastDurationMs = monotonicNow(clock) - sinceMs;
      this.#runningSinceMs = undefined;
      this.#outdatedRuns = this.#hasNewRevision && this.isLate ? this.#outdatedRuns + 1 : 0;
    }
    this.#deps.changed();
  }

  /** An earlier restore may have been incomplete, and another broker may have evaluated the group since. */
  async #takeOver(evaluator: Evaluator, atMs: number): Promise<void> {
    const { mayEvaluate, firstEvaluationMs } = this.#deps;
    const revision = this.#deps.revision?.() ?? 0;
    try {
      await this.#restore(atMs);
    } catch (error) {
      if (++this.#failedRestores < failedRestoresMax) throw error;
    } finally {
      this.#isTakingOver = false;
    }
    this.#failedRestores = 0;
    if (mayEvaluate?.() === false) return;
    this.#revision = revision;
    await this.#evaluate(evaluator, firstEvaluationMs?.(evaluator, atMs) ?? atMs);
  }

  async #evaluate(evaluator: Evaluator, atMs: number): Promise<void> {
    await evaluator.evaluate(atMs);
    await this.#deps.evaluated?.(evaluator, atMs);
  }

  async #restore(atMs: number): Promise<void> {
    if (this.#evaluator === undefined || this.#isStopped) return;
    await this.#evaluator.restore(atMs, this.#intervalMs);
    // Receivers must see the restored alerts, so that they are notified if the first evaluation resolves them.
    this.#deps.changed();
  }
}
