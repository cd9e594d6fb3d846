import { setImmediate as nextTurn } from "node:timers/promises";

/** Parts of one request that are under way at a time: a usual request has no more. */
const partsAtOnceMax = 4;

/**
 * Decides when the parts of requests are read and submitted. Each part has a turn of the event loop to itself, so that others are
 * served. Requests take turns with a few parts each, and do not wait for the store between these: if all requests advanced together,
 * they would all wait for the disk and for their senders at the same time.
 */
export class PartScheduler {
  #last: Promise<unknown> = Promise.resolve();

  /** Submits parts, and yields each with its outcome, in order. @throws what `parts` throws, after the outcomes of those before */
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
