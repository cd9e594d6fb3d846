import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ClusterState } from "@mon/cluster";
import type { ReportRingSchema } from "@mon/proto";

/** Which broker reports belong to, for agents. */
export function reportRingOf({ members, ring }: ClusterState): MessageInitShape<typeof ReportRingSchema> {
  const { shardBucketMs, ...parameters } = ring.parameters;
  return {
    ring: {
      epoch: BigInt(ring.epoch),
      members: ring.members.map(({ id: nodeId, weight, zone }) => ({ nodeId, weight, zone })),
      parameters: { ...parameters, shardBucketMs: BigInt(shardBucketMs) },
    },
    agentAddresses: ring.members.map(({ id }) => members.get(id)?.agentAddress ?? ""),
  };
}
