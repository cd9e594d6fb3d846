import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ClusterState } from "@mon/cluster";
import type { ReportRingSchema } from "@mon/proto";

/** Returns the ring in the form that agents use to send each report to its owner. */
export function reportRingOf({ members, ring }: ClusterState): MessageInitShape<typeof ReportRingSchema> {
  const { shardBucketMs, shardByHost = false, ...parameters } = ring.parameters;
  return {
    ring: {
      epoch: BigInt(ring.epoch),
      members: ring.members.map(({ id: nodeId, weight, zone }) => ({ nodeId, weight, zone })),
      parameters: { ...parameters, shardByHost, shardBucketMs: BigInt(shardBucketMs) },
    },
    agentAddresses: ring.members.map(({ id }) => members.get(id)?.agentAddress ?? ""),
  };
}
