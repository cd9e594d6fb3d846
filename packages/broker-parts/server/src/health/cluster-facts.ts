import {
  type ClusterState,
  countCopies,
  type IdleSetting,
  type Member,
  type RingWish,
  softwareVersion,
} from "@mon/cluster";
import { silentMsMax } from "./cluster-findings.ts";
import type { ChangeFacts, ClusterFacts } from "./facts.ts";

/** The view of its cluster that a broker needs in order to compute findings. */
export interface ObservedMember {
  readonly nodeId: string;
  readonly state: ClusterState;
  /** Why the other brokers refuse this one; undefined while they do not. */
  readonly exclusion: string | undefined;
  readonly idleSettings: readonly IdleSetting[];
  /** Returns undefined while the Raft log cannot be used. */
  raftStatus():
    | { readonly leaderId: string | undefined; readonly conf: { readonly voters: Iterable<string> } }
    | undefined;
  /** How long ago another member answered, in milliseconds; undefined for the broker itself. */
  silentMsOf(nodeId: string): number | undefined;
  /** The state of a member as operators should see it. Default: the state that the cluster has agreed on. */
  reportedStateOf?(nodeId: string): Member["state"];
  takesReports(nodeId: string): boolean;
  impairmentOf?(nodeId: string): string | undefined;
  /** Returns a member's progress in copying data. `absent` lists the unreachable members that it needs data from. */
  copyingOf(nodeId: string): { readonly absent?: readonly string[] | undefined } | undefined;
}

/** What a broker knows of its cluster. @param replication - undefined where brokers share a store */
export function clusterFactsOf(
  cluster: ObservedMember,
  replication: { readonly refusedShare: number; readonly missedHolders?: readonly string[] } | undefined,
  nowMs: number,
): ClusterFacts {
  const { nodeId, state } = cluster;
  const status = cluster.raftStatus();
  const isThere = (id: string): boolean =>
    id === nodeId || (cluster.silentMsOf(id) ?? Infinity) <= silentMsMax;
  return {
    nodeId,
    scope: state.scope,
    isLogUsable: status !== undefined,
    leaderId: status?.leaderId,
    voters: status && [...status.conf.voters],
    exclusion: cluster.exclusion,
    idleSettings: cluster.idleSettings,
    members: [...state.members.values()].sort(byId).map((member) => ({
      nodeId: member.nodeId,
      state: cluster.reportedStateOf?.(member.nodeId) ?? member.state,
      isEvicted: member.isEvicted,
      version: softwareVersion(member.version),
      zone: member.zone,
      agentAddress: member.agentAddress,
      silentMs: cluster.silentMsOf(member.nodeId),
      takesReports: cluster.takesReports(member.nodeId),
      impairment: cluster.impairmentOf?.(member.nodeId),
    })),
    copies: replication && countCopies(state.ring, isThere),
    missedHolders: replication?.missedHolders,
    refusedShare: replication?.refusedShare ?? 0,
    change: changeOf(cluster, nowMs),
  };
}

function byId(a: Member, b: Member): number {
  return a.nodeId < b.nodeId ? -1 : 1;
}

function changeOf(cluster: ObservedMember, nowMs: number): ChangeFacts | undefined {
  const { change } = cluster.state;
  if (change === undefined) return undefined;
  const { wish, sinceMs, undrained, uncopied } = change;
  const isDraining = undrained.length > 0;
  return {
    wish: wishText(wish),
    ageMs: Math.max(0, nowMs - sinceMs),
    waitsFor: isDraining ? undrained : uncopied,
    isDraining,
    absent: uncopied.flatMap((id) => cluster.copyingOf(id)?.absent ?? []),
  };
}

function wishText(wish: RingWish): string {
  return "nodeId" in wish ? `${wish.kind} ${wish.nodeId}` : "its parameters";
}
