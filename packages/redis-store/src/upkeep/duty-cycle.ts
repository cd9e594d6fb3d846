import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";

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
  /** Whether foreground work is pending. Without this function, it is assumed to be. */
  readonly isBusy?: () => boolean;
  /** Defaults to the system clock. */
  readonly clock?: DutyCycleClock;
}

/** A timer that fires this late shows that the CPU is contended. */
const latenessMsMin = 10;

const machineClock: DutyCycleClock = {
  now: () => performance.now(),
  wait: (ms, signal) => delay(ms, undefined, { ...(signal && { signal }), ref: false }).catch(() => {}),
};

/**
 * Throttles background work. It runs the work in steps, and pauses after each in proportion to its duration, so a busy server
 * that responds slowly gets longer pauses. There are no pauses while no foreground work is pending and timers fire on time.
 */
export class DutyCycle {
  readonly #options: DutyCycleOptions;
  readonly #clock: DutyCycleClock;
  #wasLate = false;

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
    await this.#rest(this.#clock.now() - begunMs, signal);
    return result;
  }

  async #rest(tookMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { restsPerWork, restMsMax, isBusy } = this.#options;
    if (isBusy?.() === false && !this.#wasLate) {
      await nextTurn();
      return;
    }
    const restMs = Math.min(restMsMax, restsPerWork * tookMs);
    const begunMs = this.#clock.now();
    await this.#clock.wait(restMs, signal);
    this.#wasLate = this.#clock.now() - begunMs - restMs > latenessMsMin;
  }
}
