import type { ReadBatch, ReadOutcome } from "../servers/servers.ts";
import type { ReadServers } from "./replica-view.ts";

/** Batches that are sent in one write. */
interface Group {
  readonly batches: ReadBatch[];
  readonly outcomes: PromiseWithResolvers<readonly ReadOutcome[]>;
}

/** A group of this many batches is sent at once, so that Redis executes it while the broker prepares or decodes another. */
const batchesPerGroup = 32;

/**
 * Joins the concurrent reads of many hosts into few writes to each primary. A group is sent when it is full, or at the end of the turn
 * of the event loop. Each read still waits for its replies before it sends its next commands, so that the order of R15 holds. Replies
 * may be views of a receive buffer: callers copy what they keep.
 */
export class JoinedReads implements ReadServers {
  readonly deployment: ReadServers["deployment"];
  readonly #servers: ReadServers;
  readonly #signal: AbortSignal | undefined;
  #open: Group | undefined;

  /** @param signal - cancels all reads */
  constructor(servers: ReadServers, signal: AbortSignal | undefined) {
    this.deployment = servers.deployment;
    this.#servers = servers;
    this.#signal = signal;
  }

  async read(batches: readonly ReadBatch[]): Promise<readonly ReadOutcome[]> {
    const group = this.#open ?? this.#openGroup();
    const begin = group.batches.length;
    for (const { slot, commands, count } of batches)
      group.batches.push({ slot, commands, count, isTransient: true });
    if (group.batches.length >= batchesPerGroup) this.#send(group);
    return (await group.outcomes.promise).slice(begin, begin + batches.length);
  }

  incarnation(slot: number, purpose?: "write" | "read"): number {
    return this.#servers.incarnation(slot, purpose);
  }

  #openGroup(): Group {
    const group: Group = { batches: [], outcomes: Promise.withResolvers() };
    this.#open = group;
    setImmediate(() => this.#send(group));
    return group;
  }

  #send(group: Group): void {
    if (this.#open !== group) return;
    this.#open = undefined;
    group.outcomes.resolve(this.#servers.read(group.batches, this.#signal && { signal: this.#signal }));
  }
}
