import { type ClusterState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";
import { EvaluatorState } from "@mon/proto/internal";

/** A member that could take a group. */
export interface Candidate {
  readonly nodeId: string;
  readonly state: EvaluatorState;
  readonly isImpaired: boolean;
}

/** The states in which a broker takes groups, the least suitable first. A starting broker only lists its groups. */
const preference: readonly EvaluatorState[] = [
  EvaluatorState.STARTING,
  EvaluatorState.HOLDING,
  EvaluatorState.READY,
];
const cachedRingsMax = 16;

/**
 * Chooses the broker for a group: its owner on the hash ring of the most suitable candidates. Each broker decides on its own, without a
 * quorum, so each side of a partition has an owner.
 */
export class GroupOwners {
  /** The rings by their epoch and members. */
  readonly #rings = new Map<string, HashRing>();

  /** Returns undefined only if all candidates are stopping. */
  ownerOf(
    key: string,
    candidates: readonly Candidate[],
    { ring, members }: ClusterState,
  ): string | undefined {
    const rankOf = ({ nodeId, state, isImpaired }: Candidate): number =>
      2 * preference.indexOf(state) + Number(!isImpaired && members.get(nodeId)?.state === "active");
    const bestRank = Math.max(0, ...candidates.map(rankOf));
    const ids = candidates
      .filter((each) => rankOf(each) === bestRank)
      .map(({ nodeId }) => nodeId)
      .sort();
    const onRing = ring.members.filter(({ id }) => ids.includes(id));
    if (onRing.length === 0) return ids[0];
    const ringKey = JSON.stringify([ring.epoch, ids]);
    if (!this.#rings.has(ringKey)) {
      if (this.#rings.size >= cachedRingsMax) this.#rings.clear();
      this.#rings.set(ringKey, ringOf({ ...ring, members: onRing }));
    }
    return this.#rings.get(ringKey)!.owner(key);
  }
}
