import type { GroupEvaluator } from "@mon/alerts";
import type { Clock, Timer } from "@mon/intake";
import type { Logger } from "@mon/runtime";

/** A group of rules, or anything else that goes on from what is stored. */
export type Evaluated = Pick<GroupEvaluator, "evaluate" | "restore">;

/** What a group is evaluated with, and when. */
export interface GroupRunnerDeps<Evaluator extends Evaluated> {
  /** The group's name, which is the same at every broker. */
  readonly key: string;
  readonly intervalMs: number;
  readonly create: () => Evaluator;
  /** Whether this broker evaluates the group now. */
  readonly isOwn: () => boolean;
  /** Called after each evaluation, and when alerts were taken over. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Evaluates a group at each interval while it is this broker's, at the same instants as any other broker would. When the group becomes
 * this broker's, it goes on from the states that are stored.
 */
export class GroupRunner<Evaluator extends Evaluated = GroupEvaluator> {
  readonly #deps: GroupRunnerDeps<Evaluator>;
  #evaluator: Evaluator | undefined;
  #timer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #intervalMs: number;
  #isFailing = false;
  #isStopped = false;

  constructor(deps: GroupRunnerDeps<Evaluator>) {
    this.#deps = deps;
    this.#intervalMs = deps.intervalMs;
  }

  get intervalMs(): number {
    return this.#intervalMs;
  }

  /** Goes on at another interval, with the states that it has. */
  setInterval(intervalMs: number): void {
    if (intervalMs === this.#intervalMs) return;
    this.#intervalMs = intervalMs;
    // The start, or the evaluation that is under way, sets the next timer.
    if (this.#timer === undefined) return;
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
    const { clock } = this.#deps;
    const next = this.#lastInstant() + this.#intervalMs;
    this.#timer = clock.setTimeout(() => {
      this.#timer = undefined;
      // A process that stood still goes on with the present.
      this.#running = this.#tryRun(Math.max(next, this.#lastInstant())).finally(() => this.#arm());
    }, next - clock.now());
  }

  /** The last instant at which the group was due: the same for all groups, so that their queries share what they read. */
  #lastInstant(): number {
    return Math.floor(this.#deps.clock.now() / this.#intervalMs) * this.#intervalMs;
  }

  /** Logs the first of several failures in a row. */
  async #tryRun(atMs: number): Promise<void> {
    const { logger, key } = this.#deps;
    try {
      await this.#run(atMs);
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

  async #run(atMs: number): Promise<void> {
    const { create, isOwn, changed } = this.#deps;
    if (!isOwn()) {
      this.#evaluator = undefined;
      return;
    }
    if (this.#evaluator === undefined) {
      const evaluator = create();
      await evaluator.restore(atMs);
      this.#evaluator = evaluator;
      // Those who are told of alerts see what fired before, and so what ends now.
      changed();
    }
    await this.#evaluator.evaluate(atMs);
    changed();
  }
}
