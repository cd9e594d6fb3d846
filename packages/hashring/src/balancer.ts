import { isAccepted, membersWithoutPoints } from "./filtered-walk.ts";
import type { Member } from "./member.ts";
import { assertOptions } from "./options-check.ts";
import type { HashRing } from "./ring.ts";

/** Options of a {@link Balancer}. */
export interface BalancerOptions {
  /**
   * The most load that a member gets, as a multiple of its share of the whole load. Default 1.25; at least 1. With a lower factor, more
   * requests go to another member than their key's owner.
   */
  readonly loadFactor?: number;
}

/** One unit of load on a member, such as a request or a connection. */
export interface Lease {
  readonly id: string;
  /** Ends the load. Further calls do nothing. */
  release(): void;
}

/**
 * Consistent hashing with bounded loads. A request goes to the first member clockwise from its key that is below its limit, so a hot key
 * overflows to the same few members each time.
 *
 * @see Mirrokni, Thorup and Zadimoghaddam, "Consistent Hashing with Bounded Loads", 2016
 */
export class Balancer {
  /** Assign another ring when the members change. Leases stay valid, and those of removed members no longer count. */
  ring: HashRing;
  readonly #loadFactor: number;
  /** Members without load have no entry. */
  readonly #loads = new Map<string, number>();

  /** @throws {TypeError | RangeError} when an option is unknown or invalid */
  constructor(ring: HashRing, options: BalancerOptions = {}) {
    if (typeof ring?.ownerWhere !== "function")
      throw new TypeError("expected a ring as the first argument of Balancer, and options as the second");
    assertOptions("Balancer", options, ["loadFactor"]);
    const { loadFactor = 1.25 }: BalancerOptions = options;
    if (typeof loadFactor !== "number" || !(loadFactor >= 1 && loadFactor < Number.POSITIVE_INFINITY))
      throw new RangeError(`expected loadFactor to be a finite number of at least 1, got ${loadFactor}`);
    this.ring = ring;
    this.#loadFactor = loadFactor;
  }

  /** Returns the number of a member's leases that are not released. */
  loadOf(id: string): number {
    return this.#loads.get(id) ?? 0;
  }

  /**
   * Picks a member for a key, and adds one to its load. O(members).
   *
   * @param accepts - is called at most once for each member; the load is divided among those that it accepts
   * @returns undefined if no accepted member has a positive weight
   */
  acquire(key: string | Uint8Array, accepts?: (id: string) => boolean): Lease | undefined {
    const weights = new Map<string, number>();
    let totalWeight = 0;
    let totalLoad = 1;
    for (const { id, weight } of this.#candidates(accepts)) {
      weights.set(id, weight);
      totalWeight += weight;
      totalLoad += this.loadOf(id);
    }
    // The limits add up to more than the current load, so some member is below its own.
    const limitPerWeight = (this.#loadFactor * totalLoad) / totalWeight;
    const id = this.ring.ownerWhere(key, (id) => this.loadOf(id) < limitPerWeight * (weights.get(id) ?? 0));
    return id === undefined ? undefined : this.#lease(id);
  }

  /** Returns the members among which the load is divided. As in `ownerWhere`, those without points count only if no other does. */
  #candidates(accepts: ((id: string) => boolean) | undefined): readonly Member[] {
    const { members, placedMembers } = this.ring;
    if (accepts === undefined) return placedMembers;
    const passes = ({ id }: Member): boolean => isAccepted(accepts, id);
    const accepted = placedMembers.filter(passes);
    return accepted.length > 0 ? accepted : membersWithoutPoints(members, placedMembers).filter(passes);
  }

  #lease(id: string): Lease {
    this.#loads.set(id, this.loadOf(id) + 1);
    let isHeld = true;
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      if (this.loadOf(id) === 1) this.#loads.delete(id);
      else this.#loads.set(id, this.loadOf(id) - 1);
    };
    return { id, release };
  }
}
