import { backoffMs, fullJitter, type Random } from "@mon/base";

/** Brokers that are kept of what one told. */
const learnedMax = 100;

/**
 * Which broker to try next, and after how long.
 *
 * Each client has the brokers in an order of its own, drawn by lot, so that clients with the same list do not all sit on the
 * first. A broker that serves stays the choice until it fails or lets go. After a failure the next of the order is tried, round
 * and round. After a release, such as that of an old connection, the preferred one comes next, or a new random order is drawn: so
 * clients spread over the brokers that there are now, one that was added since among them.
 *
 * The wait is drawn evenly from 0 to a bound that doubles with each full round without success ("full jitter"), so
 * that many clients that lost the same broker do not come back together, and one dead broker of three costs little.
 *
 * @see https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/
 */
export class BrokerRotation {
  /** Those that were given. */
  readonly #given: readonly string[];
  /** Those that a broker told of last. */
  #told: readonly string[] = [];
  /** All of them, in the order of this client. */
  #brokers: readonly string[];
  readonly #msMin: number;
  readonly #msMax: number;
  readonly #random: Random;
  #index = 0;
  #preferred: string | undefined;
  #failures = 0;

  constructor(brokers: readonly string[], msMin: number, msMax: number, random: Random) {
    this.#given = brokers;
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

  /** Has one of the {@link others}, which answers, tried next when the current one fails, and soon. */
  tryNext(broker: string): void {
    this.#brokers = [this.current, broker, ...this.others.filter((other) => other !== broker)];
    this.#index = 0;
    this.#failures = 0;
  }

  /**
   * Takes notice of which brokers there are, as one of them tells: what was told before holds no more. The current one remains
   * the choice until it fails or lets go; those that were given are kept whatever is told.
   *
   * @param brokers - as they were given; of more than 100 the first
   */
  learn(brokers: readonly string[]): void {
    const { current } = this;
    this.#told = brokers.slice(0, learnedMax);
    this.#brokers = this.#shuffled([...new Set([...this.#given, ...this.#told, current])]);
    this.#index = this.#brokers.indexOf(current);
    this.prefer(this.#preferred);
  }

  /**
   * Says which broker comes next once the current one lets go; undefined for any.
   *
   * @returns whether it is one of those that are known; lots are drawn where it is not
   */
  prefer(broker: string | undefined): boolean {
    const isKnown = broker !== undefined && this.#brokers.includes(broker);
    this.#preferred = isKnown ? broker : undefined;
    return isKnown;
  }

  /** The current broker serves: it answered, not only connected. Waits start small again. */
  succeed(): void {
    this.#failures = 0;
  }

  /** The current broker let go in good order, or failed; says how many milliseconds to wait before the next attempt. */
  retry(why: "released" | "failed"): number {
    const rounds = Math.floor(this.#failures / this.#brokers.length);
    const boundMs = backoffMs(rounds, this.#msMin, this.#msMax);
    this.#failures += 1;
    if (why === "failed") {
      this.#index = (this.#index + 1) % this.#brokers.length;
      this.#preferred = undefined;
    } else {
      this.#index = this.#brokers.indexOf(this.#preferred ?? this.#drawn());
    }
    return fullJitter(boundMs, this.#random);
  }

  /** One of the brokers that were told of: one that was given may be the same by another name, which would count it twice. */
  #drawn(): string {
    const brokers = this.#told.length > 0 ? this.#told : this.#given;
    return brokers[this.#below(brokers.length)] as string;
  }

  /** In an order drawn by lot, all orders being as likely (Fisher and Yates). */
  #shuffled(brokers: readonly string[]): readonly string[] {
    const shuffled = [...brokers];
    for (let last = shuffled.length - 1; last > 0; last -= 1) {
      const other = this.#below(last + 1);
      // Both are within the list.
      [shuffled[last], shuffled[other]] = [shuffled[other] as string, shuffled[last] as string];
    }
    return shuffled;
  }

  /** A whole number from 0 up to and without `end`. */
  #below(end: number): number {
    return Math.floor(this.#random.next() * end);
  }
}
