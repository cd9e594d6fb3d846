import type { Client } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import type { HostPeerService, ScanPeerService } from "@mon/proto/internal";

/** A client of another broker's host service. */
export type HostPeerClient = Client<typeof HostPeerService>;

/** What this package needs of the cluster that the broker is a member of. */
export interface HostCluster {
  readonly clusterId: string;
  readonly state: ClusterState;
  /** Undefined until the peer port is open. */
  readonly peerPort: number | undefined;
  hostPeerOf(nodeId: string): HostPeerClient;
  scanPeerOf(nodeId: string): Client<typeof ScanPeerService>;
}
