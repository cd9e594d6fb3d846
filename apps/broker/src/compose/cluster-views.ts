/** A service that needs several jobs of the cluster member declares one interface for them. These functions implement those interfaces. */

import { Code, ConnectError } from "@connectrpc/connect";
import type { AlertCluster } from "@mon/alert-node";
import type { ClusterMember } from "@mon/cluster-node";
import type { ConfigNode } from "@mon/config-node";
import type { HostNode } from "@mon/host-watch";
import { AlertPeerService, ConfigPeerService, HostPeerService, ScanPeerService } from "@mon/proto/internal";
import type { clusterFactsOf } from "@mon/server";
import type { LossNode } from "@mon/store-node";

/** The type of a service's dependency `cluster`. */
type ClusterOf<Service extends new (deps: never) => unknown> = ConstructorParameters<Service>[0] extends {
  readonly cluster: infer Cluster;
}
  ? NonNullable<Cluster>
  : never;

export function clusterForLosses(cluster: ClusterMember): ClusterOf<typeof LossNode> {
  const { peers } = cluster;
  return {
    get state() {
      return cluster.state;
    },
    get incarnation() {
      return cluster.incarnation;
    },
    peer: (id) => peers.peer(id),
    isHeard: (id) => peers.isHeard(id),
  };
}

export function clusterForAlerts(cluster: ClusterMember): AlertCluster {
  const { peers, status } = cluster;
  return {
    get state() {
      return cluster.state;
    },
    get hasDeparted() {
      return status.hasDeparted;
    },
    healthOf: (id) => peers.healthOf(id),
    silentMsOf: (id) => peers.silentMsOf(id),
    impairmentOf: (id) => peers.impairmentOf(id),
    alertPeerOf: (id) => peers.peer(id).client(AlertPeerService),
  };
}

export function clusterForHosts(cluster: ClusterMember): ClusterOf<typeof HostNode> {
  const { peers } = cluster;
  return {
    get state() {
      return cluster.state;
    },
    get clusterId() {
      return cluster.clusterId;
    },
    get peerPort() {
      return cluster.peerPort;
    },
    hostPeerOf: (id) => peers.peer(id).client(HostPeerService),
    scanPeerOf: (id) => peers.peer(id).client(ScanPeerService),
  };
}

export function clusterForConfiguration(cluster: ClusterMember): ClusterOf<typeof ConfigNode> {
  const { consensus, peers } = cluster;
  return {
    get state() {
      return cluster.state;
    },
    get isFounder() {
      return cluster.isFounder;
    },
    raftStatus: () => consensus.raftStatus(),
    propose: (command) => consensus.propose(command),
    healthOf: (id) => peers.healthOf(id),
    configPeerOf(id) {
      // A change would wait for a member whose log may have stopped.
      if (peers.impairmentOf(id) !== undefined) throw new ConnectError(`${id} is impaired`, Code.Unavailable);
      return peers.peer(id).client(ConfigPeerService);
    },
  };
}

export function clusterForHealth(cluster: ClusterMember): Required<Parameters<typeof clusterFactsOf>[0]> {
  const { nodeId, consensus, peers, status } = cluster;
  return {
    nodeId,
    get state() {
      return cluster.state;
    },
    get exclusion() {
      return status.exclusion;
    },
    get idleSettings() {
      return status.idleSettings;
    },
    raftStatus: () => consensus.raftStatus(),
    reportedStateOf: (id) => cluster.reportedStateOf(id),
    silentMsOf: (id) => peers.silentMsOf(id),
    impairmentOf: (id) => peers.impairmentOf(id),
    takesReports: (id) => peers.takesReports(id),
    copyingOf: (id) => peers.copyingOf(id),
  };
}
