import type { SimProcess } from "@mon/raft/internal";
import { LossLedger } from "@mon/store/internal";
import { callWithin } from "../../src/call.ts";
import type { ClusterLosses } from "../../src/loss-audit.ts";
import type { FaultyStore } from "./faulty-store.ts";
import type { SimNetwork } from "./sim-network.ts";

/** A broker's real ledger, on a simulated disk and network. */
export class SimLosses implements ClusterLosses {
  readonly ledger: LossLedger;
  readonly #process: SimProcess;
  readonly #network: SimNetwork;

  constructor(process: SimProcess, network: SimNetwork, store: FaultyStore, now: () => number) {
    this.#process = process;
    this.#network = network;
    this.ledger = new LossLedger({
      brokerId: process.id,
      store,
      storeId: () => store.storeId,
      isReplicated: true,
      now,
      read: () => store.savedLosses,
      write: (text) => store.saveLosses(text),
    });
    this.ledger.load();
  }

  async exchangeWith(nodeId: string): Promise<boolean> {
    const call = () => this.#network.exchangeLosses(this.#process, nodeId, this.ledger.encode());
    const records = await callWithin(this.#process, 500, call).catch(() => undefined);
    if (records === undefined) return false;
    this.ledger.merge(records);
    return true;
  }

  async checkForRollback(): Promise<void> {}

  async receive(records: string): Promise<string> {
    this.ledger.merge(records);
    await this.ledger.refresh();
    return this.ledger.encode();
  }

  async sync(nodeIds: Iterable<string>): Promise<void> {
    await this.ledger.refresh();
    if (this.ledger.revision > 0) await Promise.all(Array.from(nodeIds, (id) => this.exchangeWith(id)));
    await this.ledger.clearStore();
    this.ledger.save();
  }
}
