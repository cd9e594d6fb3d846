import type { ConfState } from "../conf-state.ts";
import { quorumVote } from "../core/quorum/joint.ts";
import type { LogIndex, NodeId } from "../entry.ts";

/** The comparison of the hashes at one index. */
export interface HashComparison {
  /** The hash of a quorum of the voters, if there is one. */
  readonly quorumHash: string | undefined;
  /** Members whose hash differs from the quorum's. Without a quorum these are all that have sent one, unless their hashes are equal. */
  readonly suspects: readonly NodeId[];
}

/** The hashes of the members' state machines, for the newest few indexes. */
export class StateHashes {
  readonly #hashes = new Map<LogIndex, Map<NodeId, string>>();

  /** The hash of a member, if it is known. */
  get(index: LogIndex, id: NodeId): string | undefined {
    return this.#hashes.get(index)?.get(id);
  }

  /**
   * Adds a hash. A second one of the same member and index is ignored.
   *
   * @param conf - the membership, for the quorum
   * @returns the comparison at this index; undefined when the hash was ignored
   */
  add(index: LogIndex, id: NodeId, hash: string, conf: ConfState): HashComparison | undefined {
    const hashes = this.#hashes.get(index) ?? new Map<NodeId, string>();
    this.#hashes.set(index, hashes);
    if (this.#hashes.size > MAX_INDEXES) {
      this.#hashes.delete(Math.min(...this.#hashes.keys()));
    }
    if (hashes.has(id)) {
      return undefined;
    }
    hashes.set(id, hash);
    const distinct = [...new Set(hashes.values())];
    const quorumHash = distinct.find((each) => hasQuorum(hashes, each, conf));
    const suspects =
      distinct.length === 1 ? [] : [...hashes.keys()].filter((each) => hashes.get(each) !== quorumHash);
    return { quorumHash, suspects: suspects.sort() };
  }

  /** Deletes the hashes of a member whose state machine was replaced. */
  forget(id: NodeId): void {
    for (const hashes of this.#hashes.values()) {
      hashes.delete(id);
    }
  }
}

function hasQuorum(hashes: ReadonlyMap<NodeId, string>, hash: string, conf: ConfState): boolean {
  const votes = (id: NodeId): boolean | undefined => (hashes.has(id) ? hashes.get(id) === hash : undefined);
  return quorumVote(conf, votes) === "won";
}

const MAX_INDEXES = 8;
