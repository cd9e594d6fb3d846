import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ClusterState } from "@mon/cluster";
import type { ReportRingSchema } from "@mon/proto";

/** What agents are told about the brokers, so that they can choose where to send reports. */
export class AgentRouting {
  readonly #state: () => ClusterState;

  constructor(state: () => ClusterState) {
    this.#state = state;
  }

  /** The ring in the form that agents use to send each report to its owner. */
  get reportRing(): MessageInitShape<typeof ReportRingSchema> {
    const { members, ring } = this.#state();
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

  /** The agent addresses of the brokers in the ring, sorted by node id. */
  get agentAddresses(): readonly string[] {
    const { members, ring } = this.#state();
    return ring.members.flatMap(({ id }) => members.get(id)?.agentAddress ?? []);
  }
}
