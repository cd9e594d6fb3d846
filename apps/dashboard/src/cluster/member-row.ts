import {
  type ClusterMember,
  type GetRaftStatusResponse,
  type GetRingResponse,
  type ListMembersResponse,
  MemberState,
  PeerHealth,
} from "@mon/proto";
import type { Format } from "../i18n/format.ts";
import type { HealthLevel } from "../ui/health-level.ts";
import type { ClusterMessages } from "./messages.ts";

/** The cluster as the responding broker knows it; others may be ahead. */
export interface ClusterAnswer {
  readonly members: ListMembersResponse;
  readonly ring: GetRingResponse;
  readonly raft: GetRaftStatusResponse;
}

/** A broker of the cluster, as the table shows it. */
export interface MemberRow {
  readonly nodeId: string;
  /** Whether it is the responding broker. */
  readonly isSelf: boolean;
  readonly state: string;
  readonly level: HealthLevel;
  /** When it entered that state, in milliseconds since the Unix epoch. */
  readonly sinceMs: number;
  /** Its last heartbeat, in words. */
  readonly heartbeat: string;
  /** Its share of all keys, from 0 to 1; null when it has none. */
  readonly share: number | null;
  /** Its role in Raft. */
  readonly part: "leads" | "votes" | "learns" | "–";
  /** By how many log entries it lags; null if the responding broker does not know. */
  readonly behind: number | null;
  /** The state of its log replication; empty unless the responding broker is the leader. */
  readonly sending: string;
  readonly zone: string;
  readonly weight: number;
  readonly version: string;
  readonly agentAddress: string;
  readonly peerAddress: string;
}

const LEVELS: Partial<Record<MemberState, HealthLevel>> = {
  [MemberState.ACTIVE]: "good",
  [MemberState.DOWN]: "bad",
};

/** The members of a cluster, by id. */
export function memberRows(
  { members, ring, raft }: ClusterAnswer,
  t: ClusterMessages,
  format: Format,
): MemberRow[] {
  const shares = new Map(ring.ring?.members.map(({ nodeId, share }) => [nodeId, share]));
  const followers = new Map(raft.followers.map((follower) => [follower.nodeId, follower]));
  return members.members.map((member) => {
    const { facts } = member;
    const nodeId = facts?.nodeId ?? "";
    const isSelf = nodeId === raft.nodeId;
    const follower = followers.get(nodeId);
    const level = LEVELS[member.state] ?? (member.health === PeerHealth.DOWN ? "bad" : "waiting");
    return {
      nodeId,
      isSelf,
      // A newer broker may know of more states.
      state: t.states[member.state] ?? t.states[MemberState.UNSPECIFIED],
      level: level === "good" && member.health > PeerHealth.ALIVE ? "warning" : level,
      sinceMs: Number(member.sinceMs),
      heartbeat: isSelf ? t.answersHere : heartbeatText(member, t, format),
      share: shares.get(nodeId) ?? null,
      part: partOf(nodeId, members.leaderId, raft),
      behind: behindOf(isSelf, follower?.match, raft),
      sending: follower?.state ?? "",
      zone: facts?.zone ?? "",
      weight: facts?.weight ?? 1,
      version: facts?.version ?? "",
      agentAddress: facts?.agentAddress ?? "",
      peerAddress: facts?.peerAddress ?? "",
    };
  });
}

function partOf(
  nodeId: string,
  leaderId: string,
  { voters, learners }: ClusterAnswer["raft"],
): MemberRow["part"] {
  if (nodeId === leaderId) return "leads";
  if (voters.includes(nodeId)) return "votes";
  return learners.includes(nodeId) ? "learns" : "–";
}

/** The leader knows the lag of every follower. Other brokers know only how many committed entries they have yet to apply. */
function behindOf(
  isSelf: boolean,
  match: bigint | undefined,
  { lastIndex, committed, applied }: ClusterAnswer["raft"],
): number | null {
  if (match !== undefined) return Math.max(0, Number(lastIndex - match));
  return isSelf ? Math.max(0, Number(committed - applied)) : null;
}

function heartbeatText({ health, silentMs }: ClusterMember, t: ClusterMessages, format: Format): string {
  const silence = silentMs === undefined ? "" : format.duration(Number(silentMs));
  switch (health) {
    case PeerHealth.ALIVE:
      return silence === "" ? t.answers : t.ago(silence);
    case PeerHealth.SUSPECT:
      return t.suspect(silence);
    case PeerHealth.DOWN:
      return t.silent(silence);
    default:
      return "–";
  }
}
