import { type Clock, sleep } from "@mon/base/internal";

/** Queries count as active for this long after a read, in milliseconds. The panels of a dashboard follow each other closely. */
const activeMs = 250;
/** While queries are active, background work alternates between running and pausing for these times, in milliseconds. */
const workMs = 10;
const pauseMs = 190;

/**
 * Slows background work down while a broker serves queries. Yielding to the event loop is not enough: a query in a cluster takes
 * many turns on each member, and would wait for a step of the background work in each of them.
 */
export class QueryPriority {
  readonly #clock: Clock;
  #activeUntilMs = Number.NEGATIVE_INFINITY;
  #workUntilMs = Number.NEGATIVE_INFINITY;
  /** All background tasks share one pause, so that together they keep to the share of one. */
  #pause: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records that a query has read from this broker. */
  noteRead(): void {
    this.#activeUntilMs = this.#clock.now() + activeMs;
  }

  /** Background work calls this between its steps. It resolves at once unless queries are active. */
  async yieldToQueries(): Promise<void> {
    const nowMs = this.#clock.now();
    if (nowMs >= this.#activeUntilMs || nowMs < this.#workUntilMs) return;
    this.#pause ??= sleep(this.#clock, pauseMs).then(() => {
      this.#pause = undefined;
      this.#workUntilMs = this.#clock.now() + workMs;
    });
    await this.#pause;
  }
}
