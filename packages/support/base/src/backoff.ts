/** A source of randomness. */
export interface Random {
  /** Returns a number from 0 up to, but not including, 1. */
  next(): number;
}

/** The parameters of a {@link Backoff}. */
export interface BackoffOptions {
  /** The first delay, in milliseconds. */
  readonly msMin: number;
  /** The longest delay, in milliseconds. */
  readonly msMax: number;
  /** If given, each delay has {@link fullJitter}. Default: no jitter. */
  readonly random?: Random;
}

/** Returns `msMin` doubled `doublings` times, but at most `msMax`. */
export function backoffMs(doublings: number, msMin: number, msMax: number): number {
  // Without a limit the power reaches infinity, and 0 times infinity is NaN.
  return Math.min(msMax, msMin * 2 ** Math.min(doublings, 53));
}

/**
 * Returns a random whole delay from 0 to `boundMs`, so that clients that lost the same server do not return at the same time.
 *
 * @see https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/
 */
export function fullJitter(boundMs: number, random: Random): number {
  return Math.floor(random.next() * (boundMs + 1));
}

/** Exponential back-off: the delay before the next attempt doubles with each consecutive failure. */
export class Backoff {
  readonly #options: BackoffOptions;
  #failures = 0;

  constructor(options: BackoffOptions) {
    this.#options = options;
  }

  /** Counts a failure, and returns how many milliseconds to wait before the next attempt. */
  next(): number {
    const { msMin, msMax, random } = this.#options;
    const boundMs = backoffMs(this.#failures++, msMin, msMax);
    return random === undefined ? boundMs : fullJitter(boundMs, random);
  }

  /** Starts again with the shortest delay. Call it after a success. */
  reset(): void {
    this.#failures = 0;
  }
}
