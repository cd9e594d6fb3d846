import type { Client } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import type { HostRecord, HostsCommand } from "@mon/hostmgr/hosts";
import type { HostPeerService, ScanPeerService } from "@mon/proto";

type FullClient = Client<typeof HostPeerService>;

/** A client of another broker's host service. One that was generated from an older schema cannot list rejections. */
export type HostPeerClient = Omit<FullClient, "listOwnRejections"> &
  Partial<Pick<FullClient, "listOwnRejections">>;

/** What this package needs of the cluster that the broker is a member of. */
export interface HostCluster {
  readonly clusterId: string;
  readonly state: ClusterState;
  /** Undefined until the peer port is open. */
  readonly peerPort: number | undefined;
  /** The host records replicated through Raft. */
  readonly hosts: {
    record(key: string): HostRecord | undefined;
    records(): Iterable<HostRecord>;
  };
  proposeHosts(command: HostsCommand, options: { readonly signal: AbortSignal }): Promise<unknown>;
  hostPeerOf(nodeId: string): HostPeerClient;
  scanPeerOf(nodeId: string): Client<typeof ScanPeerService>;
}
