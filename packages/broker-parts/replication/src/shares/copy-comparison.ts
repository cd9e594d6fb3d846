/**
 * Finds from when on a broker's own store has every acknowledged sample of all hosts. The proof is that of `share-plan.ts`: each other
 * member has nothing of a period, or the same checksum.
 */
import { blockMs } from "@mon/store";
import { unknownChecksum } from "@mon/store/internal";
import type { Topology } from "../topology.ts";
import type { Survey } from "./survey.ts";

/** Whether a member owns every host at all times, also after a pending change. It then hands off nothing during this epoch. */
export function ownsAllHosts({ inForce, forWrites }: Topology, nodeId: string): boolean {
  return [inForce, forWrites].every(
    (placement) => placement.copies === placement.ring.size && placement.owners("", 0).includes(nodeId),
  );
}

/**
 * Compares a broker's survey with those of the other members. Copies differ while a write is in flight, so the comparison can be
 * repeated. A copy that has once been equal to another keeps all that the other had before.
 */
export class CopyComparison {
  readonly #nodeId: string;
  readonly #boundsMs: readonly number[];
  /** For each other member and host, the end of the samples that only that member may have. Equal copies have no entry. */
  readonly #differing = new Map<string, Map<string, number>>();

  constructor(nodeId: string, boundsMs: readonly number[]) {
    this.#nodeId = nodeId;
    this.#boundsMs = boundsMs;
  }

  /** The hosts of which another member may have further samples. */
  get hostIds(): string[] {
    return [...new Set([...this.#differing.values()].flatMap((hosts) => [...hosts.keys()]))];
  }

  /** No other member has further samples from this timestamp on. */
  get completeFromMs(): number {
    let fromMs = Number.NEGATIVE_INFINITY;
    for (const hosts of this.#differing.values())
      for (const endMs of hosts.values()) fromMs = Math.max(fromMs, endMs);
    return fromMs;
  }

  /**
   * @param surveys - by member, including the broker itself. The first call has all hosts, and decides which members are compared.
   * Later ones have at least those of {@link hostIds}.
   */
  add(surveys: ReadonlyMap<string, Survey>): void {
    const isFirst = this.#differing.size === 0;
    const own = surveys.get(this.#nodeId)!;
    const ownIndexes = new Map(own.hosts.map(([hostId], index) => [hostId, index]));
    for (const [nodeId, other] of surveys) {
      const before = this.#differing.get(nodeId);
      if (!isFirst && before === undefined) continue;
      const differing = new Map<string, number>();
      for (const [index, [hostId]] of other.hosts.entries()) {
        if (other === own || before?.has(hostId) === false) continue;
        const period = this.#lastDiffering(own, ownIndexes.get(hostId), other, index);
        if (period < 0) continue;
        const endMs = this.#boundsMs[period + 1]! + blockMs;
        differing.set(hostId, Math.min(endMs, before?.get(hostId) ?? endMs));
      }
      this.#differing.set(nodeId, differing);
    }
  }

  /** Returns the last period in which the other member may have further samples of a host, or −1. */
  #lastDiffering(own: Survey, ownIndex: number | undefined, other: Survey, otherIndex: number): number {
    const periods = this.#boundsMs.length - 1;
    for (let period = periods - 1; period >= 0; period--) {
      const checksum = other.checksums[otherIndex * periods + period];
      const ownChecksum = ownIndex === undefined ? 0n : own.checksums[ownIndex * periods + period];
      if (checksum !== 0n && (checksum !== ownChecksum || checksum === unknownChecksum)) return period;
    }
    return -1;
  }
}
