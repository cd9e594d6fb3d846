import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { AvailabilityPeerService } from "@mon/proto/internal";
import { callPeers, type MemberGate, type PeerCluster, peersOf, servePeers } from "@mon/rpc";
import { Recurring } from "@mon/runtime";
import type { Availability } from "./availability.ts";
import { minutesMax } from "./availability-record.ts";

/** The part of the cluster that {@link AvailabilityPeers} uses. */
export interface AvailabilityCluster extends PeerCluster<typeof AvailabilityPeerService> {
  isHeard(nodeId: string): boolean;
}

const periodMs = 1_000;
const timeoutMs = 2_000;
/** A minute is requested again for this long after its end, because a member's clock may be behind. */
const overlapMs = 30_000;

/**
 * Checks the cluster's downtime against the records of the other members. A broker cannot see whether they accept reports while it
 * is stopped, stalled or cut off. Without recent downtime, no calls are made.
 */
export class AvailabilityPeers {
  readonly #availability: Availability;
  readonly #cluster: AvailabilityCluster;
  readonly #pulling: Recurring = new Recurring((signal) => this.pull(signal), periodMs);
  /** For each member, the time up to which its record has been merged. */
  readonly #mergedMs = new Map<string, number>();

  constructor(availability: Availability, cluster: AvailabilityCluster) {
    this.#availability = availability;
    this.#cluster = cluster;
  }

  start(): void {
    this.#pulling.wake();
  }

  async stop(): Promise<void> {
    await this.#pulling.stop();
  }

  /** Merges the records of all members that respond. Never rejects. */
  async pull(signal: AbortSignal): Promise<void> {
    const { members } = this.#cluster.state;
    for (const id of this.#mergedMs.keys()) if (!members.has(id)) this.#mergedMs.delete(id);
    const ids = [...members.keys()].filter((id) => this.#cluster.isHeard(id));
    const peers = peersOf(this.#cluster, AvailabilityPeerService);
    // A member that is starting or has yet to be upgraded is asked again next time.
    await callPeers(peers, { ids, timeoutMs, signal }, async (peer, { nodeId, peerId, options }) => {
      const record = this.#availability.read();
      if (record === undefined) return;
      const { notedMs } = record;
      const minutes = record.minutesWithDowntime((this.#mergedMs.get(peerId) ?? 0) - overlapMs);
      if (minutes.length > 0)
        this.#availability.merge((await peer.getAvailability({ nodeId, minutes }, options)).minutes);
      this.#mergedMs.set(peerId, notedMs);
    });
  }

  /** Adds the service to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, AvailabilityPeerService, {
      getAvailability: ({ minutes }) => {
        if (minutes.length > minutesMax) {
          const reason = `minutes: expected at most ${minutesMax}, got ${minutes.length}`;
          throw new ConnectError(reason, Code.InvalidArgument);
        }
        const record = this.#availability.read();
        if (record === undefined) throw new ConnectError("this broker is starting", Code.Unavailable);
        return { minutes: minutes.map((minute) => record.at(minute)) };
      },
    });
  }
}
