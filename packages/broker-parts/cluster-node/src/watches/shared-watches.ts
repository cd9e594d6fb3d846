import type { ConnectRouter } from "@connectrpc/connect";
import { ReplicaService } from "@mon/proto/internal";
import type { WatchHub } from "@mon/rpc";
import type { ClusterPeers } from "../peers/cluster-peers.ts";
import type { PeerRoutes } from "../peers/member-services.ts";
import type { PeerGate } from "../peers/peer-gate.ts";
import { createWatchService, watchPeer } from "./peer-watch.ts";
import { WatchUnion } from "./watch-union.ts";

/** The dependencies of {@link SharedWatches}. */
export interface SharedWatchesDeps {
  readonly cluster: Pick<ClusterPeers, "nodeId" | "state" | "peer">;
  /** What this broker stores. */
  readonly watchHub: WatchHub;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** With a shared store, streams reports to watchers as they are stored, whichever broker stores them. */
export class SharedWatches implements PeerRoutes {
  readonly union: WatchUnion;
  readonly #deps: SharedWatchesDeps;

  constructor(deps: SharedWatchesDeps) {
    this.#deps = deps;
    const { cluster, watchHub } = deps;
    const { nodeId } = cluster;
    this.union = new WatchUnion({
      own: watchHub,
      watchPeer: (id, ...wanted) => watchPeer(cluster.peer(id).client(ReplicaService), nodeId, ...wanted),
      peers: () => [...cluster.state.members.keys()].filter((id) => id !== nodeId),
    });
  }

  routes(router: ConnectRouter, gate: PeerGate): void {
    const { watchHub, draining } = this.#deps;
    router.service(ReplicaService, createWatchService({ watchHub, draining, gate }));
  }
}
