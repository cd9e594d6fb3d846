/**
 * The code that only cluster members run: Raft, the peer port, replication and scaling. A standalone broker does not load it.
 *
 * @packageDocumentation
 */

export { ClusterMember, type ClusterMemberDeps } from "./cluster-member.ts";
export { OwnersTarget } from "./copies/owners-target.ts";
export { Replication } from "./copies/replication.ts";
export { listStoreSizes } from "./copies/store-sizes.ts";
export { ClusterDeletes } from "./deletes/cluster-deletes.ts";
export { SeriesForwarder } from "./forwarding/series-forwarder.ts";
export type { SeriesReceiver } from "./forwarding/series-messages.ts";
export { addClusterMetrics } from "./members/cluster-metrics.ts";
export { recoverCluster } from "./recovery/recovery.ts";
export { LocalBrokers } from "./scaling/local-brokers.ts";
export { Scaling } from "./scaling/scaling.ts";
export { Router } from "./shared-store/router.ts";
export { SharedSource } from "./shared-store/shared-source.ts";
export { SharedWatches } from "./watches/shared-watches.ts";
