import { Backoff, type Random } from "@mon/base/internal";
import type { Settlement } from "./settlement.ts";

/** The initial and the maximum time that a broker may refuse all reports before another is tried, in milliseconds. */
const patienceMsMin = 2_000;
const patienceMsMax = 30_000;

/**
 * Decides when to leave a broker that answers but stores nothing, for example because it is partitioned or its clock is wrong.
 *
 * All brokers may be in that state, so the time doubles with each broker until one stores something. A random factor between 1
 * and 2 keeps clients from moving at the same time.
 */
export class RefusalPatience {
  readonly #random: Random;
  readonly #patience = new Backoff({ msMin: patienceMsMin, msMax: patienceMsMax });
  #untilMs: number | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Records the outcome of a batch. @returns whether to try another broker now */
  isOver({ acked, rejected, refused }: Settlement, nowMs: number): boolean {
    if (acked.reports + rejected.reports > 0) {
      this.#patience.reset();
      this.#untilMs = undefined;
      return false;
    }
    if (refused.length === 0) return false;
    this.#untilMs ??= nowMs + this.#patience.next() * (1 + this.#random.next());
    if (nowMs < this.#untilMs) return false;
    this.#untilMs = undefined;
    return true;
  }
}
