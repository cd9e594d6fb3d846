/**
 * Replicates data across brokers that each have their own store.
 *
 * {@link Coordinator} writes the copies, {@link UnionReader} reads them, and {@link ReplicaServer} serves one broker's store.
 * {@link HandOver}, {@link PartitionHandoff} and {@link Repair} move data to its owners.
 */

export { Absence, absentSinceMs, type PresenceRecord } from "./absence.ts";
export type {
  CataloguePeer,
  HostPage,
  PeerHostsRequest,
  PeerLatestRequest,
  PeerSeriesRequest,
} from "./catalogue-peer.ts";
export { CatalogueServer } from "./catalogue-server.ts";
export type { ContentId } from "./content.ts";
export { Coordinator } from "./coordinator.ts";
export { Copier } from "./copier.ts";
export { DeleteApplier, type MarkedStore } from "./delete-applier.ts";
export { ReplicationError } from "./errors.ts";
export { ForeignPartitions } from "./foreign-partitions.ts";
export { HandOver, type HandOverDeps, type HandOverProgress } from "./hand-over.ts";
export type { HourChecksum } from "./hour-checksums.ts";
export { type ClusterLosses, LossAudit, lossOfMembers } from "./loss-audit.ts";
export { type LostData, lostCopyIn } from "./lost-data.ts";
export { missedHolders } from "./missed-holders.ts";
export { cursorAt } from "./partition-cursor.ts";
export { PartitionHandoff } from "./partition-handoff.ts";
export type {
  ChecksumsRequest,
  GiveRequest,
  HeldPartition,
  HourChecksumsRequest,
  OfEpoch,
  PartitionsRequest,
  PartsRequest,
  Peer,
  PeerReply,
  PeerRuns,
  PeerScanRequest,
  PeersById,
  PulledPart,
  ReadPeer,
  Receipt,
  WriteRequest,
} from "./peer.ts";
export { skippedHolders } from "./read/skipped-holders.ts";
export { UnionCatalogue } from "./read/union-catalogue.ts";
export { UnionReader } from "./read/union-reader.ts";
export { Repair } from "./repair.ts";
export { ReplicaServer } from "./replica-server.ts";
export type { ReplicaStore } from "./replica-store.ts";
export { RingView } from "./ring-view.ts";
export { epochOf, type Rings } from "./rings.ts";
export { CopyShares } from "./shares/copy-shares.ts";
export { HostInstances } from "./shares/host-instances.ts";
export { JoinedPlans } from "./shares/joined-plans.ts";
export { selectCompleted } from "./shares/select-completed.ts";
export type { Survey, SurveyRequest } from "./shares/survey.ts";
export { Placement, Topology } from "./topology.ts";
export { UnderReplicated } from "./under-replicated.ts";
