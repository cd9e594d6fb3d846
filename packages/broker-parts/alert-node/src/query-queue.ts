/** How long a query keeps the next one waiting at most, in milliseconds: one that waits for a disk or a broker must not stall all. */
const holdMsMax = 250;

/**
 * Runs the queries of rules one after the other. All groups are due at the same instant; side by side they would hold all their series at
 * once, long enough for each to be copied by the garbage collector.
 */
export class QueryQueue {
  #last: Promise<void> = Promise.resolve();

  async run<Answer>(query: () => Promise<Answer>): Promise<Answer> {
    const before = this.#last;
    const { promise, resolve: release } = Promise.withResolvers<void>();
    this.#last = promise;
    await before;
    const timer = setTimeout(release, holdMsMax);
    try {
      return await query();
    } finally {
      clearTimeout(timer);
      release();
    }
  }
}
