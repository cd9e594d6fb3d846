import type { DescMethod } from "@bufbuild/protobuf";
import {
  AlertPeerService,
  AvailabilityPeerService,
  ClaimPeerService,
  FlushService,
  HostPeerService,
  LossPeerService,
  MetadataPeerService,
  PeerService,
  QueryPartPeerService,
  ReplicaService,
  RetentionPeerService,
  ScrapeGroupPeerService,
} from "@mon/proto/internal";

/**
 * Queries, writes and periodic exchanges call these methods all the time, and Connect takes longer to handle such a message than a member takes to
 * answer it (ADR 3). They therefore run directly on Node's HTTP/2 streams. They are ordinary gRPC, so either side may be Connect.
 */
export const plainMethods: readonly DescMethod[] = [
  AlertPeerService.method.syncAlerts,
  AvailabilityPeerService.method.getAvailability,
  ClaimPeerService.method.pullClaims,
  FlushService.method.carry,
  HostPeerService.method.getSenderViews,
  HostPeerService.method.tellOfHosts,
  LossPeerService.method.exchangeStamps,
  MetadataPeerService.method.pullMetadata,
  PeerService.method.ping,
  QueryPartPeerService.method.evaluatePart,
  ReplicaService.method.getChanges,
  ReplicaService.method.getLatest,
  ReplicaService.method.listReplicaHosts,
  ReplicaService.method.listSeries,
  ReplicaService.method.scanReplicas,
  ReplicaService.method.surveyReplicas,
  RetentionPeerService.method.exchangeRetention,
  ScrapeGroupPeerService.method.pullHeartbeats,
];

export const plainContentType = "application/grpc+proto";

export function pathOfMethod({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}
