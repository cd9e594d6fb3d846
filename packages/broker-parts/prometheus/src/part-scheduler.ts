import { setImmediate as nextTurn } from "node:timers/promises";

/** Maximum number of parts of one request in flight. A typical request has no more than this. */
const partsAtOnceMax = 4;

/**
 * Schedules the parsing and submission of the parts of write requests. Each part runs in its own turn of the event loop, so
 * that other work is not blocked. Requests take turns, and submit a few parts per turn without waiting for the store in
 * between. If all requests advanced in step instead, they would all wait for the disk and for their senders at the same time.
 */
export class PartScheduler {
  #last: Promise<unknown> = Promise.resolve();

  /**
   * Submits parts, and yields each with its outcome, in order.
   *
   * @throws the error of `parts`, after yielding the outcomes of the earlier parts
   */
  async *run<Part, Outcome>(
    parts: Iterator<Part>,
    submit: (part: Part) => Promise<Outcome>,
  ): AsyncGenerator<readonly [Part, Outcome]> {
    for (let hasMore = true; hasMore; ) {
      const submitted: Promise<readonly [Part, Outcome]>[] = [];
      const turn = this.#last.then(async () => {
        while (submitted.length < partsAtOnceMax) {
          await nextTurn();
          const { done, value } = parts.next();
          if (done) return false;
          submitted.push(submit(value).then((outcome) => [value, outcome]));
        }
        return true;
      });
      this.#last = turn.catch(() => {});
      await this.#last;
      yield* await Promise.all(submitted);
      hasMore = await turn;
    }
  }
}
