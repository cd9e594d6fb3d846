import { Code, ConnectError } from "@connectrpc/connect";
import { type ClusterState, type RingState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";
import type { IntakeRoutes } from "@mon/intake";
import type { Fragment, WriteFate } from "@mon/store";
import type { Appender } from "@mon/store/internal";
import { rowCountOf } from "@mon/store/internal";
import { type JudgedMembers, untilAvoided } from "../members/heartbeats.ts";

/** What a router needs of its cluster. */
export interface RoutedCluster extends JudgedMembers {
  readonly nodeId: string;
  readonly state: ClusterState;
  /** Whether a broker, which may be this one, responds and can write to the store. */
  takesReports(nodeId: string): boolean;
  /** Has another broker store fragments. @throws {ConnectError} when it is not known that it did */
  forward(nodeId: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;
}

export interface RouterDeps {
  readonly cluster: RoutedCluster;
  readonly store: Pick<Appender, "write">;
  /** Called when the ring changes. Data may have new owners then, so the cache of recent writes is no longer valid (R9). */
  readonly ringChanged: () => void;
}

/** The retry delay for reports that another broker had no room for, in milliseconds. */
const retryDelayMs = 1_000;

/**
 * Chooses the broker that writes a report to a shared store. That is the owner of its host or, while the owner is unreachable,
 * is impaired or cannot write, the next broker of its preference list. If that broker times out or stalls, this broker writes the report
 * itself. Writes are blind (R27), so it is harmless if two brokers both act as the owner.
 */
export class Router implements IntakeRoutes {
  readonly #deps: RouterDeps;
  #ringState: RingState | undefined;
  #ring: HashRing | undefined;
  /** The fragments that were forwarded, and those that this broker wrote itself because the owner did not respond. */
  readonly counters: { forwarded: number; stoodIn: number } = { forwarded: 0, stoodIn: 0 };

  constructor(deps: RouterDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the id of the broker that should write a fragment, or "" for this one. If no broker accepts reports, it is the owner,
   * which then reports why. O(1) while the owner accepts reports, and O(members) otherwise.
   */
  laneOf({ hostId, timestampMs }: Pick<Fragment, "hostId" | "timestampMs">): string {
    const { nodeId, state } = this.#deps.cluster;
    const ring = this.#ringFor(state);
    const owner = ring?.ownerOf(hostId, timestampMs);
    if (ring === undefined || owner === undefined) return "";
    const takes = (id: string): boolean => this.#takesReports(id, state);
    const keeper = takes(owner)
      ? owner
      : (ring.ownersOf(hostId, timestampMs, ring.size).find(takes) ?? owner);
    return keeper === nodeId ? "" : keeper;
  }

  /** Whether this broker is responsible for store-wide upkeep. That falls to the owner of a fixed block of the empty host id. */
  get isCaretaker(): boolean {
    return this.laneOf({ hostId: "", timestampMs: 0 }) === "";
  }

  async write(lane: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const { store, cluster } = this.#deps;
    const reports = fragments.reduce((sum, fragment) => sum + rowCountOf(fragment), 0);
    try {
      const fates = await untilAvoided(cluster, lane, cluster.forward(lane, fragments));
      this.counters.forwarded += reports;
      return fates;
    } catch (error) {
      const { code, rawMessage } = ConnectError.from(error);
      if (code === Code.ResourceExhausted)
        return fragments.map(() => ({ status: "retry", reason: `${lane}: ${rawMessage}`, retryDelayMs }));
      this.counters.stoodIn += reports;
      return await store.write(fragments);
    }
  }

  #takesReports(id: string, { members }: ClusterState): boolean {
    const { cluster } = this.#deps;
    if (cluster.impairmentOf(id) !== undefined) return false;
    return cluster.takesReports(id) && (id === cluster.nodeId || members.get(id)?.state === "active");
  }

  /** Undefined where brokers have stores of their own, and before there is a ring. */
  #ringFor({ scope, ring }: ClusterState): HashRing | undefined {
    if (ring !== this.#ringState) {
      const isFirst = this.#ringState === undefined;
      this.#ringState = ring;
      this.#ring = scope === "shared" && ring.members.length > 0 ? ringOf(ring) : undefined;
      if (!isFirst) this.#deps.ringChanged();
    }
    return this.#ring;
  }
}
