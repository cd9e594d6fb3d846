import type { GroupEvaluator } from "@mon/alerts";
import type { Clock, Timer } from "@mon/intake";
import type { Logger } from "@mon/runtime";

/** What a group is evaluated with, and when. */
export interface GroupRunnerDeps {
  /** The group's name, which is the same at every broker. */
  readonly key: string;
  readonly intervalMs: number;
  readonly create: () => GroupEvaluator;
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
export class GroupRunner {
  readonly #deps: GroupRunnerDeps;
  #evaluator: GroupEvaluator | undefined;
  #timer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #intervalMs: number;
  #isStopped = false;

  constructor(deps: GroupRunnerDeps) {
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
    // An evaluation that is under way sets the next timer itself.
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#arm();
  }

  /** The group with its states; undefined while it is another broker's. */
  get evaluator(): GroupEvaluator | undefined {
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
      this.#running = this.#run(Math.max(next, this.#lastInstant())).finally(() => this.#arm());
    }, next - clock.now());
  }

  /** The last instant at which the group was due: the same for all groups, so that their queries share what they read. */
  #lastInstant(): number {
    return Math.floor(this.#deps.clock.now() / this.#intervalMs) * this.#intervalMs;
  }

  async #run(atMs: number): Promise<void> {
    const { create, isOwn, changed, logger, key } = this.#deps;
    if (!isOwn()) {
      this.#evaluator = undefined;
      return;
    }
    if (this.#evaluator === undefined) {
      const evaluator = create();
      try {
        await evaluator.restore(atMs);
      } catch (error) {
        logger.warn(
          { group: key, err: error },
          "could not read the states of alerts: trying again at the next interval",
        );
        return;
      }
      this.#evaluator = evaluator;
      // Those who are told of alerts see what fired before, and so what ends now.
      changed();
    }
    await this.#evaluator.evaluate(atMs);
    changed();
  }
}
