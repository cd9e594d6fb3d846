import { setTimeout as delay } from "node:timers/promises";

/** The clock of a duty cycle. */
export interface DutyCycleClock {
  /** Returns the current time in milliseconds. */
  now(): number;
  /** Resolves after `ms`, or when the signal aborts. */
  wait(ms: number, signal: AbortSignal | undefined): Promise<void>;
}

export interface DutyCycleOptions {
  /** The length of the pause after a step, as a multiple of the step's duration. */
  readonly restsPerWork: number;
  /** The maximum pause in milliseconds, so that work continues even after a very slow step. */
  readonly restMsMax: number;
  /** Defaults to the system clock. */
  readonly clock?: DutyCycleClock;
}

const machineClock: DutyCycleClock = {
  now: () => performance.now(),
  wait: (ms, signal) => delay(ms, undefined, { ...(signal && { signal }), ref: false }).catch(() => {}),
};

/**
 * Throttles background work. It runs the work in steps, and pauses after each in proportion to its duration, so a busy server
 * that responds slowly gets longer pauses.
 */
export class DutyCycle {
  readonly #options: DutyCycleOptions;
  readonly #clock: DutyCycleClock;

  constructor(options: DutyCycleOptions) {
    this.#options = options;
    this.#clock = options.clock ?? machineClock;
  }

  /**
   * Runs one step, then pauses. An abort ends the pause early.
   *
   * @throws the signal's reason if it was aborted before the step
   */
  async step<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    const begunMs = this.#clock.now();
    const result = await work();
    const { restsPerWork, restMsMax } = this.#options;
    await this.#clock.wait(Math.min(restMsMax, restsPerWork * (this.#clock.now() - begunMs)), signal);
    return result;
  }
}
