/** How long a query keeps the next one waiting, in milliseconds: one that waits for a disk or a broker must not stall all. */
const holdMs = 250;
/** While the event loop is busy, the wait is extended by that much at a time, up to this many times in all. */
const holdsMax = 12;
/** The event loop counts as busy when it has worked for this share of a wait. */
const busyShare = 0.75;

/**
 * Runs the queries of rules one after the other. All groups are due at the same instant; side by side they would hold all their series at
 * once, long enough for each to be copied by the garbage collector.
 *
 * A query that is slow because the processor is busy keeps its turn for longer. Starting the next one would finish neither sooner, and
 * the memory of both would slow the broker further, until its heap is full.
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
