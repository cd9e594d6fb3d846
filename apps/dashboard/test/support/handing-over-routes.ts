import type { ConnectRouter } from "@connectrpc/connect";
import { createRing } from "@mon/hashring";
import {
  AdminService,
  AlertService,
  BrokerState,
  HostService,
  MemberState,
  PeerHealth,
  PromqlService,
  ScalingService,
  TargetService,
} from "@mon/proto";

const now = { epoch: 4n, ...ringOf(["mon-1", "mon-2", "mon-3"]) };
const pending = { epoch: 5n, ...ringOf(["mon-1", "mon-2", "mon-3", "mon-4"]) };

/** The responses of a cluster's leader while data is being copied to a fourth broker. */
export function handingOverRoutes(router: ConnectRouter): void {
  router.service(AdminService, {
    status: () => ({
      brokerId: "mon-1",
      state: BrokerState.SERVING,
      clusterId: "c-1",
      timeMs: BigInt(Date.now()),
    }),
    listMembers: () => ({
      clusterId: "c-1",
      leaderId: "mon-1",
      members: ["mon-1", "mon-2", "mon-3", "mon-4"].map((nodeId, i) => ({
        facts: {
          nodeId,
          weight: 1,
          version: "0.1.0",
          agentAddress: `${nodeId}:7400`,
          peerAddress: `${nodeId}:7401`,
        },
        state: i === 3 ? MemberState.JOINING : MemberState.ACTIVE,
        sinceMs: BigInt(Date.now() - 60_000),
        ...(i > 0 && { health: PeerHealth.ALIVE, silentMs: 120n }),
      })),
    }),
    getRing: () => ({
      ring: now,
      pending,
      uncopied: ["mon-4"],
      copying: [
        {
          nodeId: "mon-4",
          epoch: 5n,
          partitions: 1_200n,
          partitionsTotal: 4_000n,
          bytes: 12_582_912n,
          bytesPerSecond: 1_048_576,
          leftMs: 29_000n,
        },
      ],
      waiting: ["remove mon-2"],
      uncleared: [],
    }),
    listSigners: () => ({}),
    estimateCopySize: () => ({ bytes: 3n * 2n ** 30n }),
    getRaftStatus: () => ({
      nodeId: "mon-1",
      role: "leader",
      term: 3n,
      leaderId: "mon-1",
      lastIndex: 120n,
      committed: 120n,
      applied: 120n,
      stateHash: "0123456789abcdef",
      voters: ["mon-1", "mon-2", "mon-3"],
      learners: ["mon-4"],
      followers: ["mon-2", "mon-3", "mon-4"].map((nodeId, i) => ({
        nodeId,
        match: 120n - BigInt(i),
        state: "replicate",
        isActive: true,
      })),
    }),
  });
  router.service(AlertService, { listRuleGroups: () => ({}) });
  router.service(HostService, { findHosts: () => ({}), listScans: () => ({}) });
  router.service(PromqlService, {
    async *evaluate() {
      yield { summary: {} };
    },
  });
  router.service(TargetService, { listTargets: () => ({}) });
  router.service(ScalingService, { getScaling: () => ({}), listScalingDecisions: () => ({}) });
}

function ringOf(ids: readonly string[]) {
  const ring = createRing({ members: ids.map((id) => ({ id })), parameters: { replicationFactor: 2 } });
  return {
    members: [...ring.shares()].map(([nodeId, share]) => ({ nodeId, weight: 1, share })),
    parameters: { ...ring.parameters, shardBucketMs: BigInt(ring.parameters.shardBucketMs) },
  };
}
