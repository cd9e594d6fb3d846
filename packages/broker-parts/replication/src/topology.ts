import { type RingState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";
import { epochOf, type Rings } from "./rings.ts";

/** Building a ring costs more than all lookups in it, and states share rings. */
const built = new WeakMap<RingState, HashRing>();

/** Where the copies of a bucket go under one ring. */
export class Placement {
  readonly epoch: number;
  readonly ring: HashRing;
  /** Copies of each fragment: the replication factor, or all members when they are fewer. */
  readonly copies: number;
  /** Copies on disk that make a write acknowledged while enough members are live: ⌊copies / 2⌋ + 1 (R21). */
  readonly quorum: number;
  /**
   * The fewest copies that may have made a write acknowledged. Each of two members continues alone, and cannot know what the other has
   * stored since: when one is away, something may be missing.
   */
  readonly quorumMin: number;

  constructor(state: RingState) {
    const ring = built.get(state) ?? ringOf(state);
    built.set(state, ring);
    this.ring = ring;
    this.epoch = state.epoch;
    this.copies = Math.min(ring.parameters.replicationFactor, ring.size);
    this.quorum = Math.floor(this.copies / 2) + 1;
    this.quorumMin = ring.size === 2 ? 1 : this.quorum;
  }

  /** The owners of a bucket, in order of preference. */
  owners(hostId: string, timestampMs: number): string[] {
    return this.copies === 0 ? [] : this.ring.ownersOf(hostId, timestampMs, this.copies);
  }

  /** The owners, and after them the members that take writes for an owner that is not live. */
  candidates(hostId: string, timestampMs: number, standIns: number): string[] {
    return this.copies === 0 ? [] : this.ring.ownersOf(hostId, timestampMs, this.copies + standIns);
  }
}

/** Where a fragment goes by one ring. */
export interface WriteTargets {
  readonly nodeIds: readonly string[];
  /** How many of them must have it on disk before it is acknowledged. */
  readonly quorum: number;
  /** Copies that are missing because too few members are live. */
  readonly missing: number;
}

/** The members that a reader has to ask about a bucket. */
export interface Holders {
  readonly nodeIds: readonly string[];
  /** When as many of them do not answer, something acknowledged may be missing. */
  readonly quorum: number;
}

/** Where data goes, and where it may be, by what one broker knows. Immutable. */
export class Topology {
  /** Of writes and fetches. */
  readonly epoch: number;
  /** The ring in force: whose data it is. */
  readonly inForce: Placement;
  /** Where new data goes: the pending ring from the moment that it is committed (R24). */
  readonly forWrites: Placement;
  /**
   * The rings whose majorities a write needs: the ring for writes, and until all holders have confirmed a pending ring also the one in
   * force. Readers by the old ring ask only old holders, some of which would have neither the write nor the new ring.
   */
  readonly #binding: readonly Placement[];
  /** Every ring under which a member may still hold something that no other has (R23). */
  readonly placements: readonly Placement[];
  readonly standInsMax: number;
  /** Members of past rings that were removed. What only they had is lost, and readers do not ask them. */
  readonly #forgotten: ReadonlySet<string>;

  /**
   * @param standInsMax - members after the owners that may get the copies of owners that are not live. Default 2; readers
   * ask as many, and a write waits when more owners than that are down
   */
  constructor(rings: Rings, standInsMax = 2) {
    this.standInsMax = standInsMax;
    const past = rings.past.flatMap(({ ring }) => ring.members);
    const here = new Set([...rings.ring.members, ...(rings.change?.ring.members ?? [])].map(({ id }) => id));
    this.#forgotten = new Set(
      past.map(({ id }) => id).filter((id) => !here.has(id) && !rings.members.has(id)),
    );
    this.epoch = epochOf(rings);
    this.inForce = new Placement(rings.ring);
    this.forWrites = rings.change === undefined ? this.inForce : new Placement(rings.change.ring);
    const isConfirmed = rings.change === undefined || rings.change.undrained.length === 0;
    this.#binding =
      isConfirmed || this.inForce.copies === 0 ? [this.forWrites] : [this.forWrites, this.inForce];
    const placements = [this.forWrites, ...rings.past.map(({ ring }) => new Placement(ring))];
    if (this.forWrites !== this.inForce) placements.push(this.inForce);
    this.placements = placements.filter(({ copies }) => copies > 0);
  }

  /**
   * Where to send a fragment: for each ring whose majority it needs, the first live members, one for each copy. Undefined when they are
   * too few for a quorum.
   */
  targets(
    hostId: string,
    timestampMs: number,
    isLive: (nodeId: string) => boolean,
  ): readonly WriteTargets[] | undefined {
    const targets: WriteTargets[] = [];
    for (const placement of this.#binding) {
      const { copies, quorum, quorumMin } = placement;
      const live = placement.candidates(hostId, timestampMs, this.standInsMax).filter(isLive);
      if (copies === 0 || live.length < quorumMin) return undefined;
      const nodeIds = live.slice(0, copies);
      targets.push({
        nodeIds,
        quorum: Math.min(quorum, nodeIds.length),
        missing: copies - nodeIds.length,
      });
    }
    return targets;
  }

  /** All members that may hold something of a bucket, under any ring of {@link placements}. */
  holders(hostId: string, timestampMs: number): Holders {
    return this.#union((placement) => placement.candidates(hostId, timestampMs, this.standInsMax));
  }

  /** All members that may hold something. */
  allHolders(): Holders {
    return this.#union(({ ring }) => ring.members.map(({ id }) => id));
  }

  /** @deprecated The new name is {@link allHolders}. */
  everybody(): Holders {
    return this.allHolders();
  }

  #union(membersOf: (placement: Placement) => readonly string[]): Holders {
    const nodeIds = new Set<string>();
    let quorum = Number.POSITIVE_INFINITY;
    for (const placement of this.placements) {
      const members = membersOf(placement);
      const left = members.filter((id) => !this.#forgotten.has(id));
      for (const id of left) nodeIds.add(id);
      // A removed member counts as one that does not answer, so fewer of the others may be absent.
      quorum = Math.min(quorum, Math.max(1, placement.quorumMin - (members.length - left.length)));
    }
    return { nodeIds: [...nodeIds], quorum };
  }
}
