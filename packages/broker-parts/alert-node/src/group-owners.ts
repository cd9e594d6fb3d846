import { type ClusterState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";

/** What the owners of groups follow from. */
export interface GroupOwnersDeps {
  readonly nodeId: string;
  readonly state: () => ClusterState;
  /** Whether another member has been silent for so long that it counts as down here. */
  readonly isDown: (nodeId: string) => boolean;
  /** How long after its start a broker begins to evaluate. */
  readonly startMs: () => number;
  readonly now: () => number;
}

/**
 * Which broker evaluates a group: its owner on the ring of the members that answer. Each broker judges by itself, without a majority: where
 * brokers do not see each other, both evaluate a group, so that no alert is missed.
 */
export class GroupOwners {
  readonly #deps: GroupOwnersDeps;
  #ring: HashRing | undefined;
  /** What the ring was made of. */
  #made = "";
  /** When members that were down will evaluate again, if they have returned since. */
  readonly #readyAtMs = new Map<string, number>();

  constructor(deps: GroupOwnersDeps) {
    this.#deps = deps;
  }

  isOwn(key: string): boolean {
    const { nodeId, state } = this.#deps;
    const { ring, members } = state();
    const answering = ring.members.filter(
      ({ id }) => members.get(id)?.state === "active" && (id === nodeId || this.#evaluates(id)),
    );
    // A broker without a share evaluates nothing, unless it is the only one that is left.
    if (answering.length === 0) return true;
    const made = JSON.stringify([ring.epoch, answering.map(({ id }) => id)]);
    if (made !== this.#made) {
      this.#ring = ringOf({ ...ring, members: answering });
      this.#made = made;
    }
    return this.#ring!.owner(key) === nodeId;
  }

  /** A broker that returns answers before it has loaded its rules: until then its groups stay where they are. */
  #evaluates(id: string): boolean {
    const { isDown, startMs, now } = this.#deps;
    if (isDown(id)) {
      this.#readyAtMs.set(id, now() + startMs());
      return false;
    }
    if (now() < (this.#readyAtMs.get(id) ?? 0)) return false;
    this.#readyAtMs.delete(id);
    return true;
  }
}
