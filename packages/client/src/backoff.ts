import { backoffMs, fullJitter, type Random } from "@mon/base/internal";

/** The maximum number of brokers that are kept from a broker's list of members. */
const learnedMax = 100;

/**
 * Chooses the next broker to connect to, and the delay before the attempt.
 *
 * Each client shuffles the brokers, so that clients with the same list do not all connect to the first. It stays with a broker
 * until the connection fails or is closed gracefully. After a failure it tries the next broker, round-robin. After a graceful
 * close, for example at the maximum connection age, it moves to the preferred broker or to a random one. Clients therefore
 * spread over all current brokers, including new ones.
 *
 * The delay is uniformly random between 0 and a bound that doubles with each full round of failures ("full jitter"). Clients
 * that lost the same broker do not all return at once, and one dead broker out of three causes little delay.
 *
 * @see https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/
 */
export class BrokerRotation {
  /** The configured brokers. */
  readonly #configured: readonly string[];
  /** The brokers that were last learned from the cluster. */
  #learned: readonly string[] = [];
  /** The configured and the learned brokers, in this client's order. */
  #brokers: readonly string[];
  readonly #msMin: number;
  readonly #msMax: number;
  readonly #random: Random;
  #index = 0;
  #preferred: string | undefined;
  #failures = 0;

  constructor(brokers: readonly string[], msMin: number, msMax: number, random: Random) {
    this.#configured = brokers;
    this.#random = random;
    this.#brokers = this.#shuffled(brokers);
    this.#msMin = msMin;
    this.#msMax = msMax;
  }

  /** The broker to talk to. */
  get current(): string {
    return this.#brokers[this.#index] as string; // The list is not empty and the index stays within it.
  }

  /** All but the current one, in the order in which they are tried after it. */
  get others(): readonly string[] {
    return [...this.#brokers.slice(this.#index + 1), ...this.#brokers.slice(0, this.#index)];
  }

  /** Puts a broker that is known to answer next in the order, and resets the back-off. */
  tryNext(broker: string): void {
    this.#brokers = [this.current, broker, ...this.others.filter((other) => other !== broker)];
    this.#index = 0;
    this.#failures = 0;
  }

  /**
   * Replaces the learned brokers with a new list from the cluster. The current broker and the configured ones stay in the
   * rotation even if they are not in the list.
   *
   * @param brokers - URLs in the same form as the configured ones; only the first 100 are used
   */
  learn(brokers: readonly string[]): void {
    const { current } = this;
    this.#learned = brokers.slice(0, learnedMax);
    this.#brokers = this.#shuffled([...new Set([...this.#configured, ...this.#learned, current])]);
    this.#index = this.#brokers.indexOf(current);
    this.prefer(this.#preferred);
  }

  /**
   * Sets the broker to move to after a graceful close. With undefined, a random one is chosen.
   *
   * @returns whether the broker is known; an unknown one counts as undefined
   */
  prefer(broker: string | undefined): boolean {
    const isKnown = broker !== undefined && this.#brokers.includes(broker);
    this.#preferred = isKnown ? broker : undefined;
    return isKnown;
  }

  /** Resets the back-off. Call it when the broker has answered a batch, not merely accepted the connection. */
  succeed(): void {
    this.#failures = 0;
  }

  /** Moves on after a graceful close ("released") or a failure. @returns the delay before the next attempt, in milliseconds */
  retry(why: "released" | "failed"): number {
    const rounds = Math.floor(this.#failures / this.#brokers.length);
    const boundMs = backoffMs(rounds, this.#msMin, this.#msMax);
    this.#failures += 1;
    if (why === "failed") {
      this.#index = (this.#index + 1) % this.#brokers.length;
      this.#preferred = undefined;
    } else {
      this.#index = this.#brokers.indexOf(this.#preferred ?? this.#randomBroker());
    }
    return fullJitter(boundMs, this.#random);
  }

  /** Picks a random broker. It prefers the learned list, because a configured one may be an alias and would count twice. */
  #randomBroker(): string {
    const brokers = this.#learned.length > 0 ? this.#learned : this.#configured;
    return brokers[this.#below(brokers.length)] as string;
  }

  /** Returns a uniformly shuffled copy (Fisher-Yates). */
  #shuffled(brokers: readonly string[]): readonly string[] {
    const shuffled = [...brokers];
    for (let last = shuffled.length - 1; last > 0; last -= 1) {
      const other = this.#below(last + 1);
      // Both indexes are within the list.
      [shuffled[last], shuffled[other]] = [shuffled[other] as string, shuffled[last] as string];
    }
    return shuffled;
  }

  /** Returns a random integer in [0, `end`). */
  #below(end: number): number {
    return Math.floor(this.#random.next() * end);
  }
}
