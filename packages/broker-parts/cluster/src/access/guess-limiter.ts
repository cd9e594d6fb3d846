import { backoffMs } from "@mon/base";

/** Options of a {@link GuessLimiter}. */
export interface GuessLimiterOptions {
  /** Failures within {@link windowMs} before it has to wait, 5. */
  readonly failuresMax: number;
  /** 60,000 ms. */
  readonly windowMs: number;
  /** The first wait, 1,000 ms; twice that with each failure after it. */
  readonly delayMs: number;
  /** The longest wait, 300,000 ms. */
  readonly delayMsMax: number;
  /** Addresses that are remembered, 10,000; beyond it those that failed longest ago are dropped. */
  readonly addressesMax: number;
}

/** The defaults. */
export const defaultGuessLimiterOptions: GuessLimiterOptions = Object.freeze({
  failuresMax: 5,
  windowMs: 60_000,
  delayMs: 1_000,
  delayMsMax: 300_000,
  addressesMax: 10_000,
});

interface Guesser {
  failures: number;
  lastMs: number;
  openAtMs: number;
}

/**
 * Limits how often an address may show wrong tokens: it has to wait before the next, longer with each failure. Right tokens are always
 * accepted, since callers behind a proxy share an address. No rate of guesses finds a secret of 256 random bits; this slows down programs
 * that were given a wrong one. A success changes nothing.
 */
export class GuessLimiter {
  readonly #options: GuessLimiterOptions;
  /** By address, those that failed last at the end. */
  readonly #guessers = new Map<string, Guesser>();

  constructor(options: Partial<GuessLimiterOptions> = {}) {
    this.#options = { ...defaultGuessLimiterOptions, ...options };
  }

  /** How long an address has to wait, 0 when it need not. O(1). */
  waitMs(address: string, nowMs: number): number {
    const leftMs = (this.#guessers.get(address)?.openAtMs ?? 0) - nowMs;
    // No delay is longer than that: the clock was set back.
    return leftMs > this.#options.delayMsMax ? 0 : Math.max(0, leftMs);
  }

  /**
   * Judges a wrong token of an address: it has to wait when too many came before, and else this one is counted. O(1).
   *
   * @returns the rest of the wait, 0 when there is none
   */
  judge(address: string, nowMs: number): number {
    const waitMs = this.waitMs(address, nowMs);
    if (waitMs === 0) this.failed(address, nowMs);
    return waitMs;
  }

  /** Records a failure of an address. O(1). */
  failed(address: string, nowMs: number): void {
    const { failuresMax, windowMs, delayMs, delayMsMax, addressesMax } = this.#options;
    const known = this.#guessers.get(address);
    this.#guessers.delete(address);
    // Failures count until the address has been silent for a whole window after its wait.
    const isFresh = known === undefined || nowMs - Math.max(known.lastMs, known.openAtMs) > windowMs;
    const failures = isFresh ? 1 : known.failures + 1;
    const excess = failures - failuresMax;
    const openAtMs = excess < 0 ? 0 : nowMs + backoffMs(excess, delayMs, delayMsMax);
    if (this.#guessers.size >= addressesMax) this.#guessers.delete(this.#guessers.keys().next().value!);
    this.#guessers.set(address, { failures, lastMs: nowMs, openAtMs });
  }
}
