import type { Client } from "@connectrpc/connect";
import type { ClusterState, PeerHealth } from "@mon/cluster";
import type { AlertPeerService } from "@mon/proto";
import type { AlertAgreement } from "./agreement.ts";

/** What this package needs of the cluster that the broker is a member of. */
export interface AlertCluster {
  readonly state: ClusterState;
  healthOf(nodeId: string): PeerHealth | undefined;
  /** How long ago another member last answered a heartbeat, in milliseconds. */
  silentMsOf?(nodeId: string): number | undefined;
  /** @throws {ConnectError} UNAVAILABLE at once when it does not answer heartbeats */
  alertPeerOf(nodeId: string): Client<typeof AlertPeerService>;
  readonly alerts: AlertAgreement;
}
