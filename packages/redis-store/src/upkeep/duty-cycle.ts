import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";

/** The clock of a duty cycle. */
export interface DutyCycleClock {
  /** In milliseconds. */
  now(): number;
  /** Resolves after a while, or when the signal aborts. */
  wait(ms: number, signal: AbortSignal | undefined): Promise<void>;
}

export interface DutyCycleOptions {
  /** How many times as long as a piece of work took to rest after it, where others want the time. */
  readonly restsPerWork: number;
  /** The longest rest, so that work goes on however long a piece of it took; in milliseconds. */
  readonly restMsMax: number;
  /** Whether there is something to do now that people wait for; absent, it is taken that there is. */
  readonly isBusy?: () => boolean;
  /** The machine's, by default. */
  readonly clock?: DutyCycleClock;
}

/** A timer that is late by so much shows that others have the processor. */
const latenessMsMin = 10;

const machineClock: DutyCycleClock = {
  now: () => performance.now(),
  wait: (ms, signal) => delay(ms, undefined, { ...(signal && { signal }), ref: false }).catch(() => {}),
};

/**
 * Runs background work in steps, with a pause after each in proportion to its duration: a busy server answers late, and so gets
 * longer pauses. While there is no other work, there are none.
 */
export class DutyCycle {
  readonly #options: DutyCycleOptions;
  readonly #clock: DutyCycleClock;
  #wasLate = false;

  constructor(options: DutyCycleOptions) {
    this.#options = options;
    this.#clock = options.clock ?? machineClock;
  }

  /** Does a piece of work. @throws the signal's reason when it is aborted before; a rest ends then */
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
