import type { Client } from "@connectrpc/connect";
import type { ClusterCommand, ClusterState, PeerHealth } from "@mon/cluster";
import type { ConfigPeerService } from "@mon/proto/internal";

/** What this package needs of the cluster that the broker is a member of. */
export interface ConfigCluster {
  readonly state: ClusterState;
  /** Whether this broker has formed the cluster, or is its only member. */
  readonly isFounder: boolean;
  raftStatus(): { readonly leaderId: string | undefined } | undefined;
  /** Returns the health of another member according to the failure detector. */
  healthOf(nodeId: string): PeerHealth | undefined;
  /** @throws {ClusterRefusal} if the command is refused; other errors if its outcome is unknown */
  propose(command: ClusterCommand): Promise<unknown>;
  /** @throws {ConnectError} UNAVAILABLE at once when the member does not answer heartbeats */
  configPeerOf(nodeId: string): Client<typeof ConfigPeerService>;
}
