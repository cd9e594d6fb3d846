import { type Client, Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import { LossPeerService } from "@mon/proto";
import type { LossLedger } from "@mon/store/internal";
import type { PeerGate } from "../grace/grace-peers.ts";
import type { StoreStamps } from "./store-stamps.ts";

/** What loss records need of the cluster that the broker is a member of. */
export interface LossCluster {
  readonly state: Pick<ClusterState, "members">;
  readonly incarnation: string;
  /** Whether another member answers heartbeats. */
  isHeard(nodeId: string): boolean;
  /** @throws {ConnectError} UNAVAILABLE at once when the member does not answer heartbeats */
  peer(nodeId: string): { client(service: typeof LossPeerService): Client<typeof LossPeerService> };
}

/** A member of an earlier release has no ledger, and gives `unsupported`. */
export type ExchangeOutcome = "exchanged" | "unsupported" | "failed";

const timeoutMs = 3_000;

/** Replicates a ledger. A broker exchanges it with each member after its start and after each change, until that succeeds. */
export class LossPeers {
  readonly #brokerId: string;
  readonly #cluster: LossCluster;
  readonly #ledger: LossLedger;
  /** The revision that each member has received. */
  readonly #sent = new Map<string, number>();

  constructor(brokerId: string, cluster: LossCluster, ledger: LossLedger) {
    this.#brokerId = brokerId;
    this.#cluster = cluster;
    this.#ledger = ledger;
  }

  /** Exchanges the ledger with the members that lack its last change. @returns those that did not respond and have not left */
  async spread(): Promise<string[]> {
    const { members } = this.#cluster.state;
    for (const id of this.#sent.keys()) if (!members.has(id)) this.#sent.delete(id);
    const ids = [...members.keys()].filter(
      (id) => id !== this.#brokerId && this.#sent.get(id) !== this.#ledger.revision,
    );
    const outcomes = await Promise.all(ids.map((id) => this.exchangeWith(id)));
    return ids
      .filter((id, index) => outcomes[index] === "failed" && members.get(id)?.state !== "left")
      .sort();
  }

  async exchangeWith(id: string): Promise<ExchangeOutcome> {
    const { revision } = this.#ledger;
    let outcome: ExchangeOutcome = "exchanged";
    try {
      const client = this.#cluster.peer(id).client(LossPeerService);
      const request = { nodeId: this.#brokerId, records: this.#ledger.encode() };
      this.#ledger.merge((await client.exchangeLosses(request, { timeoutMs })).records);
    } catch (error) {
      if (ConnectError.from(error).code !== Code.Unimplemented) return "failed";
      outcome = "unsupported";
    }
    this.#sent.set(id, revision);
    return outcome;
  }

  /** Adds the service to the peer port. @param received - called after each merge */
  routes(router: ConnectRouter, gate: PeerGate, stamps: StoreStamps, received: () => void): void {
    router.service(LossPeerService, {
      exchangeLosses: async ({ nodeId, records }, context) => {
        gate.assertMember(context, nodeId);
        this.#ledger.merge(records);
        await this.#ledger.refresh();
        received();
        return { records: this.#ledger.encode() };
      },
      exchangeStamps: (request, context) => {
        gate.assertMember(context, request.nodeId);
        return { stamps: stamps.receive(request.nodeId, request.stamps ?? {}) };
      },
    });
  }
}
