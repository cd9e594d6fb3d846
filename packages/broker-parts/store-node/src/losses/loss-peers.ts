import type { Client, ConnectRouter } from "@connectrpc/connect";
import { LossPeerService } from "@mon/proto/internal";
import {
  callPeers,
  type MemberGate,
  type PeerCluster,
  type PeerFailure,
  type Peers,
  peersOf,
  servePeers,
} from "@mon/rpc";
import type { LossLedger } from "@mon/store/internal";
import type { StoreStamps } from "./store-stamps.ts";

/** What loss records need of the cluster that the broker is a member of. */
export interface LossCluster extends Omit<PeerCluster<typeof LossPeerService>, "nodeId"> {
  readonly incarnation: string;
  /** Whether another member answers heartbeats. */
  isHeard(nodeId: string): boolean;
}

const timeoutMs = 3_000;

/** Replicates a ledger. A broker exchanges it with each member after its start and after each change, until that succeeds. */
export class LossPeers {
  readonly #peers: Peers<Client<typeof LossPeerService>>;
  readonly #cluster: LossCluster;
  readonly #ledger: LossLedger;
  /** The revision that each member has received. */
  readonly #sent = new Map<string, number>();

  constructor(brokerId: string, cluster: LossCluster, ledger: LossLedger) {
    this.#peers = peersOf(cluster, LossPeerService, brokerId);
    this.#cluster = cluster;
    this.#ledger = ledger;
  }

  /** Exchanges the ledger with the members that lack its last change. @returns those that did not respond and have not left */
  async spread(): Promise<string[]> {
    const { members } = this.#cluster.state;
    for (const id of this.#sent.keys()) if (!members.has(id)) this.#sent.delete(id);
    const ids = [...members.keys()].filter(
      (id) => id !== this.#peers.nodeId && this.#sent.get(id) !== this.#ledger.revision,
    );
    return (await this.#exchange(ids)).flatMap(({ peerId }) =>
      members.get(peerId)?.state === "left" ? [] : peerId,
    );
  }

  /** @returns whether the member has responded */
  async exchangeWith(id: string): Promise<boolean> {
    return (await this.#exchange([id])).length === 0;
  }

  async #exchange(ids: readonly string[]): Promise<PeerFailure[]> {
    const { revision } = this.#ledger;
    const { failures } = await callPeers(this.#peers, { ids, timeoutMs }, async (peer, call) => {
      const request = { nodeId: call.nodeId, records: this.#ledger.encode() };
      this.#ledger.merge((await peer.exchangeLosses(request, call.options)).records);
      this.#sent.set(call.peerId, revision);
    });
    return failures;
  }

  /** Adds the service to the peer port. @param received - called after each merge */
  routes(router: ConnectRouter, gate: MemberGate, stamps: StoreStamps, received: () => void): void {
    servePeers(router, gate, LossPeerService, {
      exchangeLosses: async ({ records }) => {
        this.#ledger.merge(records);
        await this.#ledger.refresh();
        received();
        return { records: this.#ledger.encode() };
      },
      exchangeStamps: (request) => ({ stamps: stamps.receive(request.nodeId, request.stamps ?? {}) }),
    });
  }
}
