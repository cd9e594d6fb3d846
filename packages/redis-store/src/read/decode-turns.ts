import { nextQueryTurn } from "@mon/base/internal";

/** Samples decoded in one turn of the event loop: one or two milliseconds. */
const samplesPerTurn = 131_072;

/** Keeps concurrent reads from blocking the event loop. They decode one at a time, and yield when a shared budget is spent. */
export class DecodeTurns {
  #last: Promise<unknown> = Promise.resolve();
  #samples = 0;

  /** Runs `decode` after all earlier calls have finished. */
  run<Value>(decode: () => Promise<Value>): Promise<Value> {
    const result = this.#last.then(decode);
    // The caller handles the rejection through the returned promise.
    this.#last = result.catch(() => {});
    return result;
  }

  /** Charges decoded samples to the budget. Returns whether the caller should now await {@link DecodeTurns.rest}. */
  isSpent(samples: number): boolean {
    this.#samples += samples;
    return this.#samples >= samplesPerTurn;
  }

  /**
   * Yields to the event loop, and resets the budget.
   *
   * @throws the signal's reason
   */
  async rest(signal: AbortSignal | undefined): Promise<void> {
    this.#samples = 0;
    await nextQueryTurn(signal);
    signal?.throwIfAborted();
  }
}
