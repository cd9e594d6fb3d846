import type { Client } from "@connectrpc/connect";
import type { ClusterState, PeerHealth } from "@mon/cluster";
import type { AlertPeerService } from "@mon/proto/internal";
import { otherMembers, type Peers } from "@mon/rpc";

/** A client of another broker. */
export type AlertPeer = Client<typeof AlertPeerService>;

/** The part of the broker's cluster that this package uses. */
export interface AlertCluster {
  readonly state: ClusterState;
  /** Whether this broker has left the cluster or was removed. It then evaluates no rules, and so notifies no one. */
  readonly hasDeparted: boolean;
  healthOf(nodeId: string): PeerHealth | undefined;
  /** How long ago another member last answered a heartbeat, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined;
  /** Why a member, which may be this broker, does not do its work. */
  impairmentOf(nodeId: string): string | undefined;
  /** Returns a client for a member. @throws {ConnectError} UNAVAILABLE at once if the member is not answering heartbeats */
  alertPeerOf(nodeId: string): AlertPeer;
}

export function alertPeers(
  cluster: Pick<AlertCluster, "alertPeerOf" | "state"> | undefined,
  nodeId: string,
): Peers<AlertPeer> {
  return { nodeId, others: () => otherMembers(cluster, nodeId), peerOf: (id) => cluster!.alertPeerOf(id) };
}
