import type { ConfState } from "../conf-state.ts";
import { quorumVote } from "../core/quorum/joint.ts";
import type { LogIndex, NodeId } from "../entry.ts";

/** The comparison of the hashes at one index. */
export interface HashComparison {
  /** Members outside the largest group of equal hashes. If groups tie, the first one counts as the largest. */
  readonly minority: readonly NodeId[];
  /** The hash of a quorum of the voters, if there is one. */
  readonly quorumHash: string | undefined;
  /** Members whose hash differs from the quorum's. */
  readonly diverged: readonly NodeId[];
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
    const quorumHash = [...new Set(hashes.values())].find((each) => hasQuorum(hashes, each, conf));
    return {
      minority: others(hashes, largest(hashes)),
      quorumHash,
      diverged: quorumHash === undefined ? [] : others(hashes, quorumHash),
    };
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

function largest(hashes: ReadonlyMap<NodeId, string>): string {
  const counts = new Map<string, number>();
  for (const hash of hashes.values()) {
    counts.set(hash, (counts.get(hash) ?? 0) + 1);
  }
  return [...counts].sort((a, b) => b[1] - a[1])[0]![0];
}

function others(hashes: ReadonlyMap<NodeId, string>, hash: string): NodeId[] {
  return [...hashes].filter(([, each]) => each !== hash).map(([id]) => id);
}

const MAX_INDEXES = 8;
