/**
 * Estimates the broker's time from its responses. Ages and time ranges use it, because the browser's clock may be minutes off.
 */
export class BrokerClock {
  readonly #now: () => number;
  #skewMs = 0;

  /** @param now - this machine's time, in milliseconds since the Unix epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records the broker's time from a response that has just arrived. */
  set(brokerMs: number): void {
    this.#skewMs = brokerMs - this.#now();
  }

  /** The broker's time, in milliseconds since the Unix epoch; this machine's before the first {@link set}. */
  now(): number {
    return this.#now() + this.#skewMs;
  }
}
