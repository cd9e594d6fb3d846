import { ClusterRefusal, type ClusterState, type Member } from "@mon/cluster";
import type { ScaledBroker } from "@mon/hostmgr/internal";
import type { ScaledCluster, ScalingMembers } from "@mon/hostmgr/scaling";
import type { ClusterMember } from "../cluster-member.ts";
import { departureOf } from "../members/departures.ts";

/** Three voters tolerate one failure, so scaling in keeps that many. Additional voters may be removed like any other broker. */
const votersMin = 3;

/** Adapts the cluster's membership to the interface that the scaler uses. */
export function scaledMembers(cluster: ClusterMember): ScalingMembers {
  const atMs = (): number => Date.now();
  return {
    of(nodeId) {
      const { state } = cluster;
      const member = state.members.get(nodeId)?.state;
      // The provider must not delete a broker before another has taken over its vote.
      const keepsVote = member === "left" && departureOf(cluster, state, nodeId).isVoter;
      return { member, isHandingOver: keepsVote || isHandingOver(state, nodeId) };
    },
    async leave(nodeId, options) {
      const member = cluster.state.members.get(nodeId)?.state;
      if (member !== undefined && member !== "left")
        await cluster.consensus.propose({ kind: "leave", nodeId, atMs: atMs() }, options);
    },
    async return(nodeId, options) {
      const { change } = cluster.state;
      const hasBegun = change?.wish.kind === "remove" && change.wish.nodeId === nodeId;
      const reason = `${nodeId} does not hand over in time`;
      await cluster.consensus.propose(
        hasBegun
          ? { kind: "abort", epoch: change.ring.epoch, reason, atMs: atMs() }
          : { kind: "return", nodeId, atMs: atMs() },
        options,
      );
    },
    async forget(nodeId, options) {
      try {
        await cluster.consensus.propose({ kind: "remove", nodeId, atMs: atMs() }, options);
      } catch (error) {
        // It was removed already.
        if (!(error instanceof ClusterRefusal) || error.code !== "CLUSTER_UNKNOWN_MEMBER") throw error;
      }
    },
  };
}

/**
 * Returns the cluster's state and load, as input for scaling decisions.
 *
 * @param replaceAfterMs - a member that has been down for longer is not counted; 0 counts it indefinitely
 */
export function scaledCluster(cluster: ClusterMember, replaceAfterMs: number): ScaledCluster {
  const { members, ring } = cluster.state;
  const isCounted = ({ state, nodeId }: Member): boolean =>
    state === "active" ||
    (state === "down" && (replaceAfterMs === 0 || (cluster.peers.silentMsOf(nodeId) ?? 0) < replaceAfterMs));
  return {
    brokers: [...members.values()].filter(isCounted).map((member) => brokerOf(member, cluster)),
    replicationFactor: ring.parameters.replicationFactor,
    voters: Math.min(cluster.consensus.raftStatus()?.conf.voters.length ?? 1, votersMin),
  };
}

function brokerOf({ nodeId, zone, state, sinceMs }: Member, cluster: ClusterMember): ScaledBroker {
  const { cpu, memory, agentConnections, ackP95Ms } = cluster.peers.loadOf(nodeId) ?? {};
  return {
    nodeId,
    activeSinceMs: sinceMs,
    cpu,
    memory,
    agentConnections,
    ackP95Ms,
    // A broker without a zone is its own zone, as on the ring.
    zone: zone || nodeId,
    isHealthy: state === "active",
    isLeader: nodeId === cluster.nodeId,
    canLeave: state === "active" || cluster.state.scope === "shared",
  };
}

/** Whether a ring change is waiting for a member, or the member still holds data of a past ring. */
function isHandingOver({ change, past }: ClusterState, nodeId: string): boolean {
  const isAwaited = change !== undefined && [...change.undrained, ...change.uncopied].includes(nodeId);
  return isAwaited || past.some(({ uncleared }) => uncleared.includes(nodeId));
}
