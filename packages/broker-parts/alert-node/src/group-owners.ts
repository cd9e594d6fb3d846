import { type ClusterState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";

/** The inputs from which group ownership is computed. */
export interface GroupOwnersDeps {
  readonly nodeId: string;
  readonly state: () => ClusterState;
  /** Returns whether this broker considers another member down. */
  readonly isDown: (nodeId: string) => boolean;
  /** Returns whether a member, which may be this broker, is impaired. Default: none is. */
  readonly isImpaired?: (nodeId: string) => boolean;
  /** Returns the delay from a broker's startup to its first evaluation. */
  readonly startMs: () => number;
  readonly now: () => number;
}

/**
 * Decides which broker evaluates a group: the group's owner on the hash ring of the healthy members. Each broker decides
 * on its own, without a quorum. During a partition both sides evaluate the group, so that no alert is missed.
 */
export class GroupOwners {
  readonly #deps: GroupOwnersDeps;
  #ring: HashRing | undefined;
  /** The cache key of `#ring`: the epoch and the members that it was built from. */
  #ringKey = "";
  /** For each member that was down, the time when it will be evaluating again, assuming it has just restarted. */
  readonly #readyAtMs = new Map<string, number>();

  constructor(deps: GroupOwnersDeps) {
    this.#deps = deps;
  }

  isOwn(key: string): boolean {
    const { nodeId, state, isImpaired } = this.#deps;
    const { ring, members } = state();
    // `#evaluates` comes first, because it must also record the outage of a member that the cluster has marked as down.
    const answering = ring.members.filter(
      ({ id }) =>
        (id === nodeId ? !isImpaired?.(id) : this.#evaluates(id)) && members.get(id)?.state === "active",
    );
    // A broker that is not on the ring evaluates nothing, unless no ring member is healthy.
    if (answering.length === 0) return true;
    const ringKey = JSON.stringify([ring.epoch, answering.map(({ id }) => id)]);
    if (ringKey !== this.#ringKey) {
      this.#ring = ringOf({ ...ring, members: answering });
      this.#ringKey = ringKey;
    }
    return this.#ring!.owner(key) === nodeId;
  }

  /** A restarted broker responds before it has loaded its rules, so its groups move back only after its startup delay. */
  #evaluates(id: string): boolean {
    const { isDown, isImpaired, startMs, now } = this.#deps;
    if (isDown(id) || isImpaired?.(id)) {
      this.#readyAtMs.set(id, now() + startMs());
      return false;
    }
    if (now() < (this.#readyAtMs.get(id) ?? 0)) return false;
    this.#readyAtMs.delete(id);
    return true;
  }
}
