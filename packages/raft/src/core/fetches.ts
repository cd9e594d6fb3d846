import type { Entry, LogIndex } from "../entry.ts";
import type { Progress } from "./tracker/progress.ts";

/** A request for entries from the log store. */
export interface LogFetch {
  /** The id of the request in `RawNode.fetched`. */
  readonly id: number;
  readonly from: LogIndex;
  /** Exclusive. */
  readonly to: LogIndex;
  readonly maxBytes: number;
}

/**
 * Pending reads of the log store: one for each follower that is far behind, and one for the state machine.
 */
export class Fetches {
  /** The follower of each request; undefined for the state machine. */
  readonly #owners = new Map<number, Progress | undefined>();
  #asked: LogFetch[] = [];
  #lastId = 0;

  /** Whether {@link take} would return something. */
  get due(): boolean {
    return this.#asked.length > 0;
  }

  /** Requests entries for a follower or the state machine. */
  ask(owner: Progress | undefined, from: LogIndex, to: LogIndex, maxBytes: number): number {
    const id = ++this.#lastId;
    this.#owners.set(id, owner);
    this.#asked.push({ id, from, to, maxBytes });
    return id;
  }

  /** Removes and returns the requests that have not been handed to the driver yet. */
  take(): LogFetch[] {
    const asked = this.#asked;
    this.#asked = [];
    return asked;
  }

  /** Completes a request. @returns whether it was for the state machine */
  end(id: number, entries: readonly Entry[]): boolean {
    if (!this.#owners.has(id)) {
      return false;
    }
    const owner = this.#owners.get(id);
    this.#owners.delete(id);
    if (owner !== undefined && owner.readId === id) {
      owner.readId = 0;
      owner.fetched = entries;
    }
    return owner === undefined;
  }
}
