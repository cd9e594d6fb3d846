import { backoffMs } from "@mon/base/internal";

/** Options of a {@link GuessLimiter}. */
export interface GuessLimiterOptions {
  /** Failures after which an address is throttled. Default 5. */
  readonly failuresMax: number;
  /** An address's failures are forgotten after this long without another. Default 60,000 ms. */
  readonly windowMs: number;
  /** The first delay, which doubles with each further failure. Default 1,000 ms. */
  readonly delayMs: number;
  /** The longest delay. Default 300,000 ms. */
  readonly delayMsMax: number;
  /** Maximum addresses to track. Beyond it, those that failed longest ago are evicted. Default 10,000. */
  readonly addressesMax: number;
}

/** The defaults. */
const defaultGuessLimiterOptions: GuessLimiterOptions = Object.freeze({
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
 * Throttles addresses that keep sending invalid tokens, with exponential backoff. Valid tokens are always accepted, because
 * callers behind a proxy share an address, and they do not reset the count. A 256-bit secret cannot be guessed at any rate, so
 * the purpose is to slow down misconfigured programs.
 */
export class GuessLimiter {
  readonly #options: GuessLimiterOptions;
  /** The state of each address, ordered by its last failure, oldest first. */
  readonly #guessers = new Map<string, Guesser>();

  constructor(options: Partial<GuessLimiterOptions> = {}) {
    this.#options = { ...defaultGuessLimiterOptions, ...options };
  }

  /** How long an address has to wait, 0 when it need not. O(1). */
  waitMs(address: string, nowMs: number): number {
    const leftMs = (this.#guessers.get(address)?.openAtMs ?? 0) - nowMs;
    // A wait longer than the maximum delay means that the clock was set back.
    return leftMs > this.#options.delayMsMax ? 0 : Math.max(0, leftMs);
  }

  /**
   * Handles an invalid token from an address. The failure is counted unless the address is already throttled. O(1).
   *
   * @returns the remaining delay in milliseconds, or 0 if the address was not throttled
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
