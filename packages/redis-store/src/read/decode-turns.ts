import { setImmediate as nextTurn } from "node:timers/promises";

/** Samples decoded in one turn of the event loop: a few milliseconds. */
const samplesPerTurn = 262_144;

/** Shares the event loop between others and reads that go on side by side: they decode one after another, from one allowance. */
export class DecodeTurns {
  #last: Promise<unknown> = Promise.resolve();
  #samples = 0;

  /** Decodes when all that began before has ended. */
  run<Value>(decode: () => Promise<Value>): Promise<Value> {
    const result = this.#last.then(decode);
    // Its caller handles the failure.
    this.#last = result.catch(() => {});
    return result;
  }

  /** Adds work done. @returns whether {@link DecodeTurns.rest} is due */
  isSpent(samples: number): boolean {
    this.#samples += samples;
    return this.#samples >= samplesPerTurn;
  }

  /** @throws the signal's reason */
  async rest(signal: AbortSignal | undefined): Promise<void> {
    this.#samples = 0;
    await nextTurn();
    signal?.throwIfAborted();
  }
}
