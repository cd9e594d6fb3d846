import { create } from "@bufbuild/protobuf";
import { type Identity, RaftError } from "@mon/raft";
import { type RaftPeer, RaftPeerSchema } from "./gen/mon/v1/raft_pb.ts";

const incarnationMax = 2n ** 48n - 1n;

/** Converts an identity to its Protobuf message. */
export function peerFromIdentity({ nodeId, clusterId, incarnation }: Identity): RaftPeer {
  return create(RaftPeerSchema, { nodeId, clusterId, incarnation: BigInt(incarnation) });
}

/** Validates and converts a peer's identity. @throws {RaftError} RAFT_MALFORMED when it is missing or invalid */
export function identityFromPeer(peer: RaftPeer | undefined): Identity {
  if (peer === undefined) throw new RaftError("RAFT_MALFORMED", "the message names no sender");
  const { nodeId, clusterId, incarnation } = peer;
  if (nodeId === "" || clusterId === "") {
    throw new RaftError("RAFT_MALFORMED", "the peer's node id or cluster id is empty");
  }
  if (incarnation < 1n || incarnation > incarnationMax) {
    throw new RaftError("RAFT_MALFORMED", `expected an incarnation from 1 to 2^48 − 1, got ${incarnation}`);
  }
  return { nodeId, clusterId, incarnation: Number(incarnation) };
}

/**
 * Checks that a peer is of the same cluster. The node checks the incarnation.
 *
 * @throws {RaftError} RAFT_WRONG_CLUSTER
 */
export function assertSameCluster(own: Identity, peer: Identity): void {
  if (peer.clusterId === own.clusterId) return;
  throw new RaftError(
    "RAFT_WRONG_CLUSTER",
    `the peer belongs to cluster ${peer.clusterId}, not to ${own.clusterId}`,
  );
}

/** @throws {RaftError} RAFT_WRONG_NODE when the sender is not the one that opened the stream; RAFT_MALFORMED without a sender */
export function assertSamePeer(opener: Identity, speaker: RaftPeer | undefined): void {
  const { nodeId, clusterId, incarnation } = identityFromPeer(speaker);
  if (nodeId === opener.nodeId && clusterId === opener.clusterId && incarnation === opener.incarnation) {
    return;
  }
  const expected = `${opener.nodeId} of ${opener.clusterId}, incarnation ${opener.incarnation}`;
  const got = `${nodeId} of ${clusterId}, incarnation ${incarnation}`;
  throw new RaftError(
    "RAFT_WRONG_NODE",
    `${expected} opened the stream, but a message on it comes from ${got}`,
  );
}
