import type { Reply } from "../wire/reply.ts";
import { askEach, type Question } from "./ask.ts";
import type { ReadServers } from "./replica-view.ts";

/** A request that waits for its replies. */
interface Pending extends Question {
  readonly resolve: (replies: readonly Reply[]) => void;
  readonly reject: (reason: unknown) => void;
}

/** A group of this many requests is sent at once, so that Redis executes it while the broker prepares or decodes another. */
const requestsPerGroup = 32;

/**
 * Joins the concurrent reads of many hosts into few writes to each primary. A group is sent when it is full, or at the end of the turn
 * of the event loop. Each read still waits for its replies before it sends its next commands, so that the order of R15 holds. Replies
 * may be views of a receive buffer: callers copy what they keep.
 */
export class JoinedReads {
  readonly #servers: ReadServers;
  readonly #signal: AbortSignal | undefined;
  #group: Pending[] = [];

  /** @param signal - cancels all reads */
  constructor(servers: ReadServers, signal: AbortSignal | undefined) {
    this.#servers = servers;
    this.#signal = signal;
  }

  /** @throws {StoreError} STORE_UNAVAILABLE */
  ask({ slot, encode, isOrdered }: Question): Promise<readonly Reply[]> {
    return new Promise((resolve, reject) => {
      const group = this.#group;
      const size = group.push({ slot, encode, isOrdered, resolve, reject });
      if (size === requestsPerGroup) void this.#send(group);
      else if (size === 1) setImmediate(() => this.#send(group));
    });
  }

  async #send(group: readonly Pending[]): Promise<void> {
    if (this.#group !== group) return;
    this.#group = [];
    const signal = this.#signal;
    try {
      const answers = await askEach(this.#servers, group, { signal, isTransient: true });
      signal?.throwIfAborted();
      for (const [i, { replies, error }] of answers.entries()) {
        if (error === undefined) group[i]!.resolve(replies);
        else group[i]!.reject(error);
      }
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
  }
}
