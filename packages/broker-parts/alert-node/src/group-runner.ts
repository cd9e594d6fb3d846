import type { GroupEvaluator } from "@mon/alerts";
import type { Clock, Timer } from "@mon/base";
import type { Logger } from "@mon/runtime";

/** A group of rules, or anything else that goes on from what is stored. */
export type Evaluated = Pick<GroupEvaluator, "evaluate" | "restore">;

/** What a group is evaluated with, and when. */
export interface GroupRunnerDeps<Evaluator extends Evaluated> {
  /** The group's name, which is the same at every broker. */
  readonly key: string;
  readonly intervalMs: number;
  /** How often the runner checks whether the group has become this broker's, if that is shorter than the interval. */
  readonly checkEveryMs?: () => number;
  readonly create: () => Evaluator;
  /** Whether this broker evaluates the group now. */
  readonly isOwn: () => boolean;
  /** While this returns false the group is restored, and not evaluated. Default: always true. */
  readonly mayEvaluate?: () => boolean;
  /** Called after each evaluation, and when alerts were taken over. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Evaluates a group at each interval while it is this broker's, at the same instants as any other broker would. When the group becomes
 * this broker's, it continues from the states that are stored, and is evaluated at the next check, however long its interval is.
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

  /** Continues at another interval, or with another time between checks, and with the states that it has. */
  setInterval(intervalMs: number): void {
    this.#intervalMs = intervalMs;
    // The start, or the evaluation that is under way, sets the next timer.
    if (this.#timer === undefined || this.#timerAtMs <= this.#deps.clock.now()) return;
    this.#timer.cancel();
    this.#arm();
  }

  /** The group with its states; undefined while it is another broker's. */
  get evaluator(): Evaluator | undefined {
    return this.#evaluator;
  }

  start(): void {
    this.#arm();
  }

  /**
   * Starts, and has the group listed at once if it is this broker's.
   *
   * @param replaced - resolves when the runners that this one replaces have stopped; their last states are restored
   */
  startRestored(replaced: Promise<unknown>): void {
    const { create, isOwn, clock } = this.#deps;
    if (isOwn()) this.#evaluator = create();
    this.#running = replaced
      .then(() => this.#try(() => this.#restore(clock.now())))
      .finally(() => this.#arm());
  }

  /** Waits for the evaluation that is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.idle();
  }

  /** Resolves when no evaluation is under way. */
  async idle(): Promise<void> {
    await this.#running;
  }

  #arm(): void {
    if (this.#isStopped) return;
    const { clock, checkEveryMs } = this.#deps;
    const intervalMs = this.#intervalMs;
    const checkMs = Math.min(intervalMs, checkEveryMs?.() ?? intervalMs);
    const dueMs = this.#lastInstant(intervalMs) + intervalMs;
    const nextMs = Math.min(dueMs, this.#lastInstant(checkMs) + checkMs);
    this.#timerAtMs = nextMs;
    this.#timer = clock.setTimeout(() => {
      this.#timer = undefined;
      // A process that stood still continues with the present.
      const isDue = Math.max(nextMs, clock.now()) >= dueMs;
      const atMs = Math.max(isDue ? dueMs : nextMs, this.#lastInstant(isDue ? intervalMs : checkMs));
      this.#running = this.#try(() => this.#run(atMs, isDue)).finally(() => this.#arm());
    }, nextMs - clock.now());
  }

  /** The last multiple of a period. It is the same for all groups, so that their queries share what they read. */
  #lastInstant(periodMs: number): number {
    return Math.floor(this.#deps.clock.now() / periodMs) * periodMs;
  }

  /** Logs the first of several failures in a row. */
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
    const { create, isOwn, mayEvaluate, changed } = this.#deps;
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
    await this.#evaluator.evaluate(atMs);
    changed();
  }

  async #restore(atMs: number): Promise<void> {
    if (this.#evaluator === undefined || this.#isStopped) return;
    await this.#evaluator.restore(atMs, this.#intervalMs);
    // The receivers learn what fired before, and so what the first evaluation ends.
    this.#deps.changed();
  }
}
