import type { GroupEvaluator } from "@mon/alerts";
import type { Clock, Timer } from "@mon/base";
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
  /** Whether a first evaluation between two scheduled times uses the earlier one as its timestamp. Default: false. */
  readonly alignsFirstEvaluation?: boolean;
  readonly create: () => Evaluator;
  /** Whether this broker evaluates the group now. */
  readonly isOwn: () => boolean;
  /** While this returns false the group is restored, and not evaluated. Default: always true. */
  readonly mayEvaluate?: () => boolean;
  /** Called after each evaluation and each restore. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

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
  /** Whether the evaluator has had its first evaluation. */
  #isEvaluated = false;
  #isFailing = false;
  #isStopped = false;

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
    const { create, isOwn, mayEvaluate, alignsFirstEvaluation, changed } = this.#deps;
    if (!isOwn()) {
      this.#evaluator = undefined;
      this.#isEvaluated = false;
      return;
    }
    if (this.#isEvaluated && !isDue) return;
    this.#evaluator ??= create();
    // An earlier restore may have been incomplete, and another broker may have evaluated the group since.
    if (!this.#isEvaluated) await this.#restore(atMs);
    if (mayEvaluate?.() === false) return;
    this.#isEvaluated = true;
    await this.#evaluator.evaluate(alignsFirstEvaluation ? atMs - (atMs % this.#intervalMs) : atMs);
    changed();
  }

  async #restore(atMs: number): Promise<void> {
    if (this.#evaluator === undefined || this.#isStopped) return;
    await this.#evaluator.restore(atMs, this.#intervalMs);
    // Receivers must see the restored alerts, so that they are notified if the first evaluation resolves them.
    this.#deps.changed();
  }
}
