import { setTimeout as delay, setImmediate } from "node:timers/promises";
import type { Client, ConnectRouter } from "@connectrpc/connect";
import { OtlpPeerService } from "@mon/proto/internal";
import { callPeers, type MemberGate, type PeerCluster, type Peers, peersOf, servePeers } from "@mon/rpc";
import { ClusterWriters } from "./cluster-writers.ts";

const timeoutMs = 2_000;
const pauseMs = 500;
const announcedMax = 10_000;

/** Exchanges {@link ClusterWriters} with the other members. Without OTLP traffic it has no timer and makes no call. */
export class WriterPeers {
  readonly writers: ClusterWriters;
  readonly #peers: Peers<Client<typeof OtlpPeerService>>;
  readonly #signal: AbortSignal;
  #isAnnouncing = false;

  /** @param draining - aborted when the broker stops */
  constructor(cluster: PeerCluster<typeof OtlpPeerService>, draining: AbortSignal) {
    this.#peers = peersOf(cluster, OtlpPeerService);
    this.#signal = draining;
    this.writers = new ClusterWriters(
      () => performance.now(),
      () => {
        if (!this.#isAnnouncing) void this.#announce();
      },
    );
  }

  /** Adds the service to the peer port. */
  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, OtlpPeerService, {
      announceWriters: ({ writers }) => {
        this.writers.learn(writers);
        return {};
      },
    });
  }

  async #announce(): Promise<void> {
    this.#isAnnouncing = true;
    // The rest of the export belongs in the same call.
    await setImmediate();
    while (!this.#signal.aborted) {
      const writers = this.writers.takeNews(announcedMax);
      if (writers.length === 0) break;
      // Failures need no handling, because a writer is announced again while it writes.
      await callPeers(this.#peers, { timeoutMs, signal: this.#signal }, (peer, { nodeId, options }) =>
        peer.announceWriters({ nodeId, writers }, options),
      );
      await delay(pauseMs, undefined, { ref: false });
    }
    this.#isAnnouncing = false;
  }
}
