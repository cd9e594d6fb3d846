import type { ConnectRouter } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import { RetentionPeerService } from "@mon/proto/internal";
import { callPeers, type MemberGate, type PeerCluster, peersOf, servePeers } from "@mon/rpc";
import type { GracePeriod } from "./grace-period.ts";
import { encodeRecord } from "./record.ts";

/** What the grace period needs of the cluster that the broker is a member of. */
export interface GraceCluster extends Omit<PeerCluster<typeof RetentionPeerService>, "nodeId"> {
  readonly state: Pick<ClusterState, "members" | "commandVersion">;
}

const timeoutMs = 3_000;

/** Exchanges retention records with the other members, where each has a store of its own. */
export class GracePeers {
  readonly #brokerId: string;
  readonly #cluster: GraceCluster;
  readonly #grace: GracePeriod;
  #hasExchanged = false;

  constructor(brokerId: string, cluster: GraceCluster, grace: GracePeriod) {
    this.#brokerId = brokerId;
    this.#cluster = cluster;
    this.#grace = grace;
  }

  /** Whether another member has responded since the start, or there was none. */
  get hasExchanged(): boolean {
    return this.#hasExchanged;
  }

  /** @returns the members that did not respond */
  async exchange(): Promise<string[]> {
    const { members } = this.#cluster.state;
    const peers = peersOf(this.#cluster, RetentionPeerService, this.#brokerId);
    // A joining broker refuses calls until it has the cluster's state, and asks the others by itself.
    const ids = peers.others().filter((id) => members.get(id)?.state !== "joining");
    const { failures } = await callPeers(
      peers,
      { ids, timeoutMs },
      async (peer, { nodeId, peerId, options }) => {
        const { record } = await peer.exchangeRetention({ nodeId, record: this.#record }, options);
        this.#grace.receive(peerId, record);
      },
    );
    const absent = failures.map(({ peerId }) => peerId);
    // A broker that has not received the cluster's state yet sees no members at all.
    const isAlone = ids.length === 0 && members.has(this.#brokerId);
    this.#hasExchanged ||= isAlone || absent.length < ids.length;
    return absent;
  }

  /** Adds the service to the peer port. @param received - called after each record */
  routes(router: ConnectRouter, gate: MemberGate, received: () => void): void {
    servePeers(router, gate, RetentionPeerService, {
      exchangeRetention: ({ nodeId, record }) => {
        this.#grace.receive(nodeId, record);
        received();
        return { record: this.#record };
      },
    });
  }

  get #record(): string {
    const { record } = this.#grace;
    return record === undefined ? "" : encodeRecord(record);
  }
}
