import type { WatchHostsResponse } from "@mon/proto";

/** A stream that is silent for longer is dead: the broker sends a message every 15 s. */
const SILENCE_MS = 40_000;
/** Last checks, labels and maintenance change without a word; hosts are asked for so often all the same, in milliseconds. */
const RARELY_MS = 10_000;

/** Asks a question, or knows the answer. */
export type Answers<T> = (key: string, ask: () => Promise<T>) => Promise<T>;

/**
 * Follows the broker's events of host states, so that hosts are queried only after a change. Without events they are
 * asked for each time.
 */
export class HostChanges {
  readonly #now: () => number;
  /** Rises with each change. */
  #number = 0;
  #heardAtMs = Number.NEGATIVE_INFINITY;

  /** @param now - milliseconds of any clock */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Hears a stream to its end. @throws what it throws */
  async follow(stream: AsyncIterable<WatchHostsResponse>): Promise<void> {
    try {
      for await (const { transition, missed } of stream) {
        // Changes before its first message are unknown.
        const isFirst = this.#heardAtMs === Number.NEGATIVE_INFINITY;
        this.#heardAtMs = this.#now();
        if (isFirst || transition !== undefined || missed > 0n) this.#number++;
      }
    } finally {
      this.#heardAtMs = Number.NEGATIVE_INFINITY;
    }
  }

  /**
   * Wraps a query about hosts, identified by `key`, and returns the last answer while that is valid.
   *
   * @param holds - whether an answer may be reused: more may change soon than the events cover
   */
  answers<T>(holds: (answer: T) => boolean = () => true): Answers<T> {
    let last: { key: string; number: number; atMs: number; answer: T } | undefined;
    return async (key, ask) => {
      const number = this.#number;
      const atMs = this.#now();
      const isHeard = atMs - this.#heardAtMs < SILENCE_MS;
      if (isHeard && last?.key === key && last.number === number && atMs - last.atMs < RARELY_MS)
        return last.answer;
      const answer = await ask();
      last = holds(answer) ? { key, number, atMs, answer } : undefined;
      return answer;
    };
  }
}
