import type { Client } from "@connectrpc/connect";
import { LossPeerService } from "@mon/proto/internal";
import { callPeers, type Peers, peersOf } from "@mon/rpc";
import { pause } from "@mon/runtime";
import type { LossCluster } from "./loss-peers.ts";
import type { StampMessage, StoreStamps } from "./store-stamps.ts";

const timeoutMs = 3_000;
/** How often a starting broker tries to reach a member, and the delay between attempts in milliseconds. */
const attemptsMax = 10;
const retryDelayMs = 250;

/** Exchanges stamps with each member after the start and after each new stamp, until that succeeds. */
export class StampPeers {
  readonly #peers: Peers<Client<typeof LossPeerService>>;
  readonly #cluster: LossCluster;
  readonly #stamps: StoreStamps;
  /** The count of the stamp that each member has received. */
  readonly #sent = new Map<string, number>();
  readonly #inFlight = new Map<string, Promise<void>>();

  constructor(brokerId: string, cluster: LossCluster, stamps: StoreStamps) {
    this.#peers = peersOf(cluster, LossPeerService, brokerId);
    this.#cluster = cluster;
    this.#stamps = stamps;
  }

  /** Exchanges stamps with the members that lack the current one. Never rejects. */
  async spread(): Promise<void> {
    for (const id of this.#sent.keys()) if (!this.#cluster.state.members.has(id)) this.#sent.delete(id);
    const count = this.#stamps.current?.count ?? 0;
    const due = this.#peers
      .others()
      .filter((id) => this.#cluster.isHeard(id) && this.#sent.get(id) !== count);
    await Promise.all(due.map((id) => this.exchangeWith(id)));
  }

  /** Asks all reachable members, and retries while none has responded. Never rejects. */
  async awaitResponse(signal: AbortSignal): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax && !signal.aborted; attempt++) {
      await this.spread();
      if (this.#sent.size > 0 || this.#peers.others().length === 0) return;
      await pause(retryDelayMs, signal);
    }
  }

  /** Concurrent calls share one exchange. Never rejects. */
  exchangeWith(id: string): Promise<void> {
    const exchange = this.#inFlight.get(id) ?? this.#exchange(id).finally(() => this.#inFlight.delete(id));
    this.#inFlight.set(id, exchange);
    return exchange;
  }

  async #exchange(id: string): Promise<void> {
    const { current } = this.#stamps;
    const { failures } = await callPeers(this.#peers, { ids: [id], timeoutMs }, async (peer, call) => {
      const send = async (stamps: StampMessage): Promise<StampMessage> => {
        const response = await peer.exchangeStamps({ nodeId: call.nodeId, stamps }, call.options);
        return this.#stamps.receive(id, response.stamps ?? {});
      };
      const reply = await send(this.#stamps.messageFor(id));
      const { checked } = reply;
      // A member keeps its stamp of an earlier run until it learns that this broker has checked it.
      if (checked?.runId !== current?.runId || checked?.count !== current?.count) await send(reply);
    });
    if (failures.length === 0) this.#sent.set(id, current?.count ?? 0);
  }
}
