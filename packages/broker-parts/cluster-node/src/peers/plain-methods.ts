/**
 * A query calls each member once for each selector, and Connect takes longer to set up such a call than a member takes to answer it
 * (ADR 3). These methods therefore run directly on Node's HTTP/2 streams. They are ordinary gRPC, so either side may be Connect.
 */
import type { DescMethodServerStreaming } from "@bufbuild/protobuf";
import { QueryPartPeerService, ReplicaService } from "@mon/proto";

export const plainMethods: readonly DescMethodServerStreaming[] = [
  ReplicaService.method.scanReplicas,
  ReplicaService.method.listSeries,
  ReplicaService.method.surveyReplicas,
  QueryPartPeerService.method.evaluatePart,
];

export const plainContentType = "application/grpc+proto";

export function pathOfMethod({ parent, name }: DescMethodServerStreaming): string {
  return `/${parent.typeName}/${name}`;
}
