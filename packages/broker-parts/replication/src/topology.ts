import { type RingState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";
import type { TimeRange } from "@mon/store";
import { epochOf, type Rings } from "./rings.ts";

/** Caches hash rings. Building one costs more than all lookups in it, and successive cluster states share their rings. */
const built = new WeakMap<RingState, HashRing>();

/** Where the copies of a bucket go under one ring. */
export class Placement {
  readonly epoch: number;
  readonly ring: HashRing;
  /** Copies of each fragment: the replication factor, or all members when they are fewer. */
  readonly copies: number;
  /** The copies that must be on disk to acknowledge a write while enough members are live: ⌊copies / 2⌋ + 1 (R21). */
  readonly quorum: number;
  /**
   * The fewest copies that an acknowledged write may have. It is 1 in a cluster of two, where each member continues alone, so a
   * read may be incomplete whenever one of them is down.
   */
  readonly quorumMin: number;
  /** The zones of the members that have one, if an acknowledgement needs copies in two zones. */
  readonly zoneOf?: ReadonlyMap<string, string> | undefined;

  readonly #zones: ReadonlyMap<string, string>;

  constructor(state: RingState) {
    const ring = built.get(state) ?? ringOf(state);
    built.set(state, ring);
    this.ring = ring;
    this.epoch = state.epoch;
    this.copies = Math.min(ring.parameters.replicationFactor, ring.size);
    this.quorum = Math.floor(this.copies / 2) + 1;
    this.quorumMin = ring.size === 2 ? 1 : this.quorum;
    this.#zones = zonesOf(state);
    this.zoneOf = state.zoneQuorum && this.#zones;
  }

  /** How long a host stays with the same owners, in milliseconds. */
  get bucketMs(): number {
    const { shardByHost, shardBucketMs } = this.ring.parameters;
    return shardByHost ? Number.POSITIVE_INFINITY : shardBucketMs;
  }

  /** The owners of a bucket, in order of preference. */
  owners(hostId: string, timestampMs: number): string[] {
    return this.copies === 0 ? [] : this.ring.ownersOf(hostId, timestampMs, this.copies);
  }

  /** Returns the owners, followed by the substitutes that accept writes when an owner is down. */
  candidates(hostId: string, timestampMs: number, standIns: number): string[] {
    return this.copies === 0 ? [] : this.ring.ownersOf(hostId, timestampMs, this.copies + standIns);
  }

  /** Returns the live owners, and a substitute for each of the others. Substitutes in a zone that has no copy yet come first. */
  choose(candidates: readonly string[], live: readonly string[]): string[] {
    const { copies } = this;
    if (this.#zones.size === 0 || live[copies - 1] === candidates[copies - 1]) return live.slice(0, copies);
    const chosen = live.filter((id) => candidates.indexOf(id) < copies);
    const substitutes = live.slice(chosen.length);
    const isInNewZone = (id: string): boolean =>
      !this.#zones.has(id) || chosen.every((other) => this.#zones.get(other) !== this.#zones.get(id));
    while (chosen.length < copies && substitutes.length > 0)
      chosen.push(...substitutes.splice(Math.max(0, substitutes.findIndex(isInNewZone)), 1));
    return chosen;
  }
}

function zonesOf({ members }: RingState): Map<string, string> {
  return new Map(members.flatMap(({ id, zone }) => (zone === "" ? [] : [[id, zone]])));
}

/** The members that receive a fragment under one ring. */
export interface WriteTargets {
  readonly nodeIds: readonly string[];
  /** How many of them must have it on disk before it is acknowledged. */
  readonly quorum: number;
  /** Copies that are missing because too few members are live. */
  readonly missing: number;
  /** If this is present, the members that have it on disk must be in two zones. A member without a zone counts as its own. */
  readonly zoneOf?: ReadonlyMap<string, string> | undefined;
}

/** The members that a reader has to ask about a bucket. */
export interface Holders {
  readonly nodeIds: readonly string[];
  /** If this many of them do not respond, acknowledged data may be missing from the result. */
  readonly quorum: number;
  /** The zones of the members that are in a covered zone. Nothing is missing if all absent members are in the same one. */
  readonly coveredZoneOf?: ReadonlyMap<string, string> | undefined;
}

/** Where data is written and where it may be found, according to one broker's rings. Immutable. */
export class Topology {
  /** The epoch that writes and reads carry. */
  readonly epoch: number;
  /** The current ring, which determines who owns the data. */
  readonly inForce: Placement;
  /** Where new data goes: the pending ring from the moment that it is committed (R24). */
  readonly forWrites: Placement;
  /**
   * The rings in which a write needs a majority: the ring for writes and, until all holders have confirmed a pending ring, also
   * the current one. A reader that still uses the old ring asks only old holders, which might otherwise have neither the write
   * nor the new ring.
   */
  readonly #quorumRings: readonly Placement[];
  /** Every ring under which a member may still hold data that no other member has (R23). */
  readonly placements: readonly Placement[];
  readonly standInsMax: number;
  /** Removed members of past rings. Readers do not ask them, and data that only they held is lost. */
  readonly #removed: ReadonlySet<string>;
  readonly #coverage: Pick<Holders, "coveredZoneOf">;

  /**
   * @param standInsMax - how many members after the owners may accept the copies of owners that are down. Default 2. Readers ask
   * the same number, and a write waits if more owners than that are down
   */
  constructor(rings: Rings, standInsMax = 2) {
    this.standInsMax = standInsMax;
    const past = rings.past.flatMap(({ ring }) => ring.members);
    const here = new Set([...rings.ring.members, ...(rings.change?.ring.members ?? [])].map(({ id }) => id));
    this.#removed = new Set(past.map(({ id }) => id).filter((id) => !here.has(id) && !rings.members.has(id)));
    this.#coverage = coverageOf(rings);
    this.epoch = epochOf(rings);
    this.inForce = new Placement(rings.ring);
    this.forWrites = rings.change === undefined ? this.inForce : new Placement(rings.change.ring);
    const isConfirmed = rings.change === undefined || rings.change.undrained.length === 0;
    this.#quorumRings =
      isConfirmed || this.inForce.copies === 0 ? [this.forWrites] : [this.forWrites, this.inForce];
    const placements = [this.forWrites, ...rings.past.map(({ ring }) => new Placement(ring))];
    if (this.forWrites !== this.inForce) placements.push(this.inForce);
    this.placements = placements.filter(({ copies }) => copies > 0);
  }

  /**
   * Returns where to send a fragment: for each ring in which it needs a majority, one live member for each copy.
   * Returns undefined if too few are live for a quorum, or if the ring needs two zones and they are all in one.
   */
  targets(
    hostId: string,
    timestampMs: number,
    isLive: (nodeId: string) => boolean,
  ): readonly WriteTargets[] | undefined {
    const targets: WriteTargets[] = [];
    for (const placement of this.#quorumRings) {
      const { copies, quorum, quorumMin, zoneOf } = placement;
      const candidates = placement.candidates(hostId, timestampMs, this.standInsMax);
      const live = candidates.filter(isLive);
      if (copies === 0 || live.length < quorumMin) return undefined;
      const nodeIds = placement.choose(candidates, live);
      if (zoneOf !== undefined && !spansZones(nodeIds, zoneOf)) return undefined;
      targets.push({
        nodeIds,
        quorum: Math.min(quorum, nodeIds.length),
        missing: copies - nodeIds.length,
        ...(zoneOf !== undefined && { zoneOf }),
      });
    }
    return targets;
  }

  /** Whether {@link lastingOwners} can be asked about a range. It then spans at most two buckets of each host. */
  hasLastingOwners({ startMs, endMs }: TimeRange): boolean {
    return endMs - startMs <= Math.min(this.inForce.bucketMs, this.forWrites.bucketMs);
  }

  /** Returns the members that own a host throughout a range, also after a pending change. None removes its copy during this epoch. */
  lastingOwners(hostId: string, { startMs, endMs }: TimeRange): string[] {
    const ownersIn = (placement: Placement): string[] => {
      const first = placement.owners(hostId, startMs);
      return Number.isFinite(placement.bucketMs)
        ? placement.owners(hostId, endMs).filter((id) => first.includes(id))
        : first;
    };
    const owners = ownersIn(this.inForce);
    return this.forWrites === this.inForce
      ? owners
      : ownersIn(this.forWrites).filter((id) => owners.includes(id));
  }

  /** Returns all members that may hold any data, under any ring in {@link placements}. */
  allHolders(): Holders {
    const nodeIds = new Set<string>();
    let quorum = Number.POSITIVE_INFINITY;
    for (const placement of this.placements) {
      const members = placement.ring.members.map(({ id }) => id);
      const left = members.filter((id) => !this.#removed.has(id));
      for (const id of left) nodeIds.add(id);
      // A removed member counts as one that does not answer, so fewer of the others may be absent.
      quorum = Math.min(quorum, Math.max(1, placement.quorumMin - (members.length - left.length)));
    }
    return { nodeIds: [...nodeIds], quorum, ...this.#coverage };
  }
}

/** Whether members are in at least two zones. A member without a zone counts as its own. */
export function spansZones(nodeIds: readonly string[], zoneOf: ReadonlyMap<string, string>): boolean {
  if (nodeIds.length < 2) return false;
  const first = zoneOf.get(nodeIds[0]!);
  return first === undefined || nodeIds.some((nodeId) => zoneOf.get(nodeId) !== first);
}

/** The newest ring says which zones are covered, and a member is in the zone of the newest ring that has it. */
function coverageOf({ ring, change, past }: Rings): Pick<Holders, "coveredZoneOf"> {
  const { coveredZones } = change?.ring ?? ring;
  if (coveredZones === undefined) return {};
  const members = [...past, { ring }, change].flatMap((each) => each?.ring.members ?? []);
  const zones = new Map(members.map(({ id, zone }) => [id, zone]));
  return { coveredZoneOf: new Map([...zones].filter(([, zone]) => coveredZones.includes(zone))) };
}
