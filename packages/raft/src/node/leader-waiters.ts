import type { NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import { Deferred } from "./deferred.ts";

/** The callers that wait for a leader. */
export class LeaderWaiters {
  readonly #waiting = new Set<Deferred<NodeId>>();

  get size(): number {
    return this.#waiting.size;
  }

  add(signal: AbortSignal | undefined): Promise<NodeId> {
    const deferred = new Deferred<NodeId>(signal);
    this.#waiting.add(deferred);
    return deferred.promise.finally(() => this.#waiting.delete(deferred));
  }

  resolve(leaderId: NodeId): void {
    for (const deferred of this.#waiting) {
      deferred.resolve(leaderId);
    }
  }

  /** Rejects all callers. */
  end(cause: unknown): void {
    for (const deferred of this.#waiting) {
      deferred.reject(new RaftError("RAFT_STOPPED", "the node has stopped", { cause }));
    }
  }
}
