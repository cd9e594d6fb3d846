/**
 * What only a member of a cluster runs: Raft, the port for brokers, copies, scaling. A broker that is alone does not load it.
 *
 * @packageDocumentation
 */

export { ClusterNode, type ClusterNodeDeps } from "./cluster-node.ts";
export { OwnersTarget } from "./copies/owners-target.ts";
export { Replication } from "./copies/replication.ts";
export { ClusterDeletes } from "./deletes/cluster-deletes.ts";
export { addClusterMetrics } from "./members/cluster-metrics.ts";
export { recoverCluster } from "./recovery/recovery.ts";
export { LocalBrokers } from "./scaling/local-brokers.ts";
export { Scaling } from "./scaling/scaling.ts";
export { Router } from "./shared-store/router.ts";
export { SharedWatches } from "./watches/shared-watches.ts";
