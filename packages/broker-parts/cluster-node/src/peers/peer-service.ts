import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";
import { assertNotRemoved, assertOwnShare, ClusterRefusal, type ClusterState } from "@mon/cluster";
import type { PeerService } from "@mon/proto/internal";
import type { PeerCredentials } from "../access/peer-credentials.ts";
import type { ClusterIdentity } from "../joining/identity-file.ts";
import type { FoundPeer } from "../joining/peer-survey.ts";
import { type Admitter, admit, reportedState } from "../members/departures.ts";
import type { OwnStatus } from "../members/own-status.ts";
import { isRetryable, type VersionCheck } from "../members/version-check.ts";
import type { ClusterPeers } from "./cluster-peers.ts";
import type { PeerGate } from "./peer-gate.ts";
import { refusalTrailer } from "./refusal-trailer.ts";

/** The member that answers. */
interface AnsweringMember extends Admitter {
  readonly peers: Pick<ClusterPeers, "silentMsOf" | "takesReports" | "copyingOf" | "loadOf">;
  readonly status: OwnStatus;
}

export interface PeerServiceDeps {
  readonly member: AnsweringMember;
  readonly identity: () => ClusterIdentity;
  /** Returns this broker's identity for `Identify`, even before it has a cluster. It is undefined while the broker starts. */
  readonly self: () => FoundPeer | undefined;
  /** Undefined while the broker starts. */
  readonly versions: () => VersionCheck | undefined;
  readonly gate: PeerGate;
  /** Undefined in a cluster with certificates. */
  readonly credentials: Pick<PeerCredentials, "grant"> | undefined;
}

/** `mon.v1.PeerService`. */
export function createPeerService({
  member: node,
  identity,
  self,
  versions,
  gate,
  credentials,
}: PeerServiceDeps): ServiceImpl<typeof PeerService> {
  const memberIdentity = (): ClusterIdentity => {
    const known = identity();
    if (known.stage === "member") return known;
    throw new ConnectError("this broker is in no cluster yet", Code.Unavailable);
  };
  return {
    async join(request, context) {
      const { clusterId, member, isStoreShared } = request;
      if (member === undefined) throw new ConnectError("member: missing", Code.InvalidArgument);
      gate.assertCaller(context, member.nodeId);
      const known = memberIdentity();
      const check = versions();
      if (check === undefined) throw new ConnectError("this broker is starting", Code.Unavailable);
      assertSameStore(node.state, isStoreShared);
      const { $typeName: _, $unknown: __, ...facts } = member;
      try {
        await gate.assertMayJoin(context, request, () => node.consensus.read());
        assertOwnShare(node.state, facts.nodeId);
        const wanted = clusterId || known.clusterId;
        const join = (): Promise<ClusterState> =>
          admit(node, { kind: "join", clusterId: wanted, member: facts, atMs: Date.now() });
        const state = await (wanted === known.clusterId ? check.admit(facts, join) : join());
        const members = [...state.members.values()].filter(
          ({ nodeId }) => reportedState(node, state, nodeId) !== "left",
        );
        return { clusterId: state.clusterId, members, ...credentials?.grant(state) };
      } catch (error) {
        throw connectErrorOf(error);
      }
    },

    identify({ nodeId, incarnation }, context) {
      gate.assertCaller(context, nodeId);
      try {
        assertNotRemoved(node.state, { incarnation });
      } catch (error) {
        throw connectErrorOf(error);
      }
      const own = self();
      if (own === undefined) throw new ConnectError("this broker is starting", Code.Unavailable);
      return { ...own, ringEpoch: BigInt(own.ringEpoch) };
    },

    ping({ nodeId, clusterId, receiverNodeId }, context) {
      gate.assertCaller(context, nodeId);
      const known = memberIdentity();
      if (clusterId !== known.clusterId || receiverNodeId !== known.nodeId) {
        const got = `${receiverNodeId} of ${clusterId}`;
        throw new ConnectError(
          `this is ${known.nodeId} of ${known.clusterId}, and the message is for ${got}`,
          Code.FailedPrecondition,
        );
      }
      gate.assertMember(context, nodeId);
      const status = node.consensus.raftStatus();
      const copying = node.peers.copyingOf(known.nodeId);
      const load = node.peers.loadOf(known.nodeId);
      return {
        incarnation: known.incarnation,
        timeMs: BigInt(Date.now()),
        ringEpoch: BigInt(node.state.ring.epoch),
        refusesCopies: !node.peers.takesReports(known.nodeId),
        uptimeMs: BigInt(Math.round(process.uptime() * 1_000)),
        stalledMs: BigInt(Math.round(node.status.stalledMs)),
        partitions: node.status.splits?.partitions ?? 0,
        unreachableNodeIds: node.status.unreachableNodeIds,
        leadsTerm: BigInt(status?.role === "leader" ? status.term : 0),
        ...node.status.healthReport,
        ...(copying !== undefined && { copying }),
        ...(load !== undefined && { load }),
      };
    },
  };
}

/** Refuses a broker whose store scope differs from the cluster's, because readers would not find the reports that it stores. */
function assertSameStore({ clusterId, scope }: ClusterState, isShared: boolean): void {
  if (clusterId === "") throw new ConnectError("this broker is catching up", Code.Unavailable);
  if (isShared === (scope === "shared")) return;
  const reason = isShared
    ? "the brokers of this cluster have stores of their own, and this one a shared store"
    : "the brokers of this cluster share a store, and this one has a store of its own";
  throw new ConnectError(`${reason}: see store.kind`, Code.FailedPrecondition, {
    [refusalTrailer]: "STORE_MISMATCH",
  });
}

function connectErrorOf(error: unknown): ConnectError {
  if (error instanceof ConnectError) return error;
  // This refusal is temporary, so the joining broker is told to retry.
  if (error instanceof ClusterRefusal && error.code === "CLUSTER_NOT_YET")
    return new ConnectError(error.message, Code.Unavailable);
  if (error instanceof ClusterRefusal)
    return new ConnectError(error.message, Code.FailedPrecondition, { [refusalTrailer]: error.code });
  if (isRetryable(error)) return new ConnectError(error.message, Code.Unavailable);
  // The request has a value that is invalid in a command.
  if (error instanceof InvalidInputError) return new ConnectError(error.message, Code.InvalidArgument);
  throw error;
}
