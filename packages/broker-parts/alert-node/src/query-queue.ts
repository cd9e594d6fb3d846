/**
 * How long a query may block the next one, in milliseconds. A query that waits for a disk or a peer must not stall the
 * rest.
 */
const holdMs = 250;
/** While the event loop is busy, a query may block the next one for up to this many periods of `holdMs`. */
const holdsMax = 12;
/** The event loop counts as busy when its utilisation during a period exceeds this. */
const busyShare = 0.75;

/**
 * Runs rule queries one at a time. All groups are due at the same moment. If their queries ran concurrently, all their
 * series would be in memory together, and would live long enough for the garbage collector to copy them.
 *
 * A query that is slow because the CPU is busy keeps its turn for longer. Starting the next one would not finish either
 * sooner, and their combined memory would slow the broker further, until its heap is full.
 */
export class QueryQueue {
  readonly #idleMs: () => number;
  #last: Promise<void> = Promise.resolve();

  /** @param idleMs - returns how long the event loop has been idle in total */
  constructor(idleMs: () => number = () => performance.eventLoopUtilization().idle) {
    this.#idleMs = idleMs;
  }

  async run<Answer>(query: () => Promise<Answer>): Promise<Answer> {
    const before = this.#last;
    const { promise, resolve: release } = Promise.withResolvers<void>();
    this.#last = promise;
    await before;
    let holds = 0;
    let idleBeforeMs = this.#idleMs();
    const timer = setInterval(() => {
      const idleMs = this.#idleMs();
      const isBusy = idleMs - idleBeforeMs < (1 - busyShare) * holdMs;
      idleBeforeMs = idleMs;
      if (isBusy && ++holds < holdsMax) return;
      clearInterval(timer);
      release();
    }, holdMs);
    try {
      return await query();
    } finally {
      clearInterval(timer);
      release();
    }
  }
}
