import type { Child } from "./child.ts";
import type { LongTurn, TurnCause } from "./long-turn.ts";
import type { LoopDelayReading } from "./loop-delay.ts";

/** A request to a watched process, either for its event loop delay or for the causes of the given turns. */
export interface LoopQuestion {
  readonly turns?: readonly LongTurn[];
  /** Disables stack sampling, which uses memory, when causes are not needed. */
  readonly isWithoutCauses?: boolean;
}

/** Reads the delay of a child's event loop, where `loop-delay-preload.ts` was preloaded into it. */
export class LoopDelayProbe {
  readonly #child: Child;

  constructor(child: Child) {
    this.#child = child;
  }

  /**
   * Ends the current period and starts the next. Calls must not overlap.
   *
   * @returns the delay during the period that ended
   */
  async next(question: Pick<LoopQuestion, "isWithoutCauses"> = {}): Promise<LoopDelayReading> {
    return await this.#ask<LoopDelayReading>(question);
  }

  /**
   * Returns the cause of each turn. The child samples its stack from the first {@link next} until this call, and again from
   * the following one. Collecting the samples blocks the child briefly, so do not call this during a measurement.
   */
  async causesOf(turns: readonly LongTurn[]): Promise<TurnCause[]> {
    return await this.#ask<TurnCause[]>({ turns });
  }

  async #ask<Answer>(question: LoopQuestion): Promise<Answer> {
    const answered = this.#child.message<Answer>();
    this.#child.process.send(question);
    return await answered;
  }
}
