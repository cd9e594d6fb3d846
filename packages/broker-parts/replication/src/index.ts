/**
 * Replicates data across brokers that each have their own store.
 *
 * {@link Coordinator} writes the copies, {@link UnionReader} reads them, and {@link ReplicaServer} serves one broker's store.
 * {@link HandOver}, {@link PartitionHandoff} and {@link Repair} move data to its owners.
 *
 * @packageDocumentation
 */

export type { Clock, Timer } from "@mon/base";
export type {
  CataloguePeer,
  CataloguePeersById,
  HostPage,
  PeerHostsRequest,
  PeerLatestRequest,
  PeerSeriesRequest,
} from "./catalogue-peer.ts";
export { CatalogueServer, type CatalogueServerDeps } from "./catalogue-server.ts";
export { partitionChecksum } from "./checksum.ts";
export { type ContentId, contentIdOf, contentKey, Sum64, sumOf } from "./content.ts";
export { Coordinator, type CoordinatorDeps, type CoordinatorOptions } from "./coordinator.ts";
export { type Copied, Copier, type CopierDeps, type CopierOptions, type CopyOptions } from "./copier.ts";
export { DeleteApplier, type DeleteApplierDeps, type MarkedStore } from "./delete-applier.ts";
export { ReplicationError, type ReplicationErrorCode } from "./errors.ts";
export {
  HandOver,
  type HandOverAudit,
  type HandOverDeps,
  type HandOverOptions,
  type HandOverProgress,
  type HandOverStep,
  type Propose,
} from "./hand-over.ts";
export type { LostData } from "./lost-data.ts";
export { OwnPart } from "./own-part.ts";
export {
  PartitionHandoff,
  type PartitionHandoffDeps,
  type PartitionHandoffOptions,
  type SweepResult,
} from "./partition-handoff.ts";
export type {
  DigestRequest,
  GiveRequest,
  HeldPartition,
  NamedPart,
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
export {
  type Complain,
  UnionCatalogue,
  type UnionCatalogueDeps,
  type UnionCatalogueOptions,
} from "./read/union-catalogue.ts";
export { UnionReader, type UnionReaderOptions } from "./read/union-reader.ts";
export type { UnionReaderDeps } from "./read/union-reader-deps.ts";
export {
  Repair,
  type RepairAudit,
  type RepairDeps,
  type RepairOptions,
  type RepairResult,
  type Replacement,
} from "./repair.ts";
export { ReplicaServer, type ReplicaServerDeps, type ReplicaServerOptions } from "./replica-server.ts";
export type { Removal, ReplicaStore } from "./replica-store.ts";
export { RingView } from "./ring-view.ts";
export { epochOf, type Rings } from "./rings.ts";
export { type Holders, Placement, Topology } from "./topology.ts";
export { UnderReplicated } from "./under-replicated.ts";
