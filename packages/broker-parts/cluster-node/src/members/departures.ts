import {
  type ClusterCommand,
  ClusterRefusal,
  type ClusterState,
  type CommandOf,
  type DepartureSituation,
  isLongSilence,
  isStillNeeded,
  type MemberState,
  removalCommands,
} from "@mon/cluster";
import type { ConfState, Status } from "@mon/raft";
import { isMember, isVoter } from "@mon/raft/internal";

/** The broker that judges a departure. */
interface Observer {
  readonly consensus: { raftStatus(): Status | undefined };
  readonly peers: { silentMsOf(nodeId: string): number | undefined };
}

/** The broker that admits another. */
export interface Admitter extends Observer {
  readonly state: ClusterState;
  readonly consensus: Observer["consensus"] & {
    read(): Promise<ClusterState>;
    propose(command: ClusterCommand): Promise<ClusterState>;
  };
}

/** What this broker knows about a member that departs. */
export function departureOf(node: Observer, state: ClusterState, nodeId: string): DepartureSituation {
  return {
    state,
    nodeId,
    isVoter: inRaft(node, (conf) => isVoter(conf, nodeId)),
    isSilent: isLongSilence(node.peers.silentMsOf(nodeId)),
  };
}

/** The state that operators see. They stop or wipe a broker when it is `left`, so it is `leaving` for as long as it is needed. */
export function reportedState(node: Observer, state: ClusterState, nodeId: string): MemberState {
  const agreed = state.members.get(nodeId)?.state ?? "left";
  return agreed === "left" && isStillNeeded(departureOf(node, state, nodeId)) ? "leaving" : agreed;
}

/**
 * Lets a broker join. Raft refuses a new disk under a known id until it has removed that id (ADR 9), and it removes only members that
 * have left. So a broker with a new disk must wait until its predecessor is out of Raft.
 *
 * @throws {ClusterRefusal} CLUSTER_NOT_YET until then; otherwise as `Consensus.propose`
 */
export async function admit(node: Admitter, join: CommandOf<"join">): Promise<ClusterState> {
  const { nodeId, incarnation } = join.member;
  const isKnownDisk = node.state.members.get(nodeId)?.incarnation === incarnation;
  if (isKnownDisk || join.clusterId !== node.state.clusterId) return await node.consensus.propose(join);
  const state = await node.consensus.read();
  const predecessor = state.members.get(nodeId);
  const isVacant = predecessor === undefined || predecessor.state === "left";
  if (!isVacant || state.removed?.has(incarnation) || !inRaft(node, (conf) => isMember(conf, nodeId)))
    return await node.consensus.propose(join);
  const departure = departureOf(node, state, nodeId);
  // A wiped disk can never hand over its remaining data, so the cluster stops waiting for it.
  if (predecessor !== undefined && departure.isSilent) {
    for (const command of removalCommands(departure, { mayReturn: true, atMs: join.atMs }))
      await node.consensus.propose(command);
  }
  throw new ClusterRefusal(
    "CLUSTER_NOT_YET",
    `${nodeId} may join with its new disk as soon as the cluster has released the previous one`,
  );
}

/** Whether the newest or the committed membership of Raft passes a test. True while the log cannot be used, which is the safe answer. */
function inRaft(node: Observer, test: (conf: ConfState) => boolean): boolean {
  const status = node.consensus.raftStatus();
  return status === undefined || test(status.conf) || test(status.committedConf);
}
