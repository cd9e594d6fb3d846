import { isJoint, membersOf } from "../conf-state.ts";
import type { NodeId, Term } from "../entry.ts";
import type { VoteMessage, VoteResponse } from "../message.ts";
import { quorumVote } from "./quorum/joint.ts";
import type { ServerState } from "./server-state.ts";

/** The kind of an election: a pre-vote, a regular election after a timeout, or one that the leader requested for a transfer. */
export type CampaignKind = "preVote" | "vote" | "transfer";

/**
 * Requests votes from the voters of the newest membership. The caller ensures that this server is electable and not the
 * leader.
 */
export function campaign(raft: ServerState, kind: CampaignKind): void {
  if (kind === "preVote") {
    raft.becomePreCandidate();
  } else {
    raft.becomeCandidate();
  }
  const term = kind === "preVote" ? raft.term + 1 : raft.term;
  const { index: lastIndex, term: lastTerm } = raft.log.last;
  const { conf } = raft.log.conf;
  for (const to of membersOf(conf)) {
    if (to !== raft.id && !conf.learners.includes(to)) {
      raft.outbox.send({
        type: kind === "preVote" ? "preVote" : "vote",
        from: raft.id,
        to,
        term,
        lastIndex,
        lastTerm,
        transfer: kind === "transfer",
        newcomer: isJoint(conf) && !conf.votersOutgoing.includes(to),
      });
    }
  }
  if (kind === "preVote") {
    // A pre-vote is not persisted, so the server's own counts immediately.
    record(raft, raft.id, true);
  } else {
    // The server's own vote counts only once it is durable. Otherwise it could crash and vote again in the same term.
    raft.outbox.sendWhenDurable(response(raft, "voteResponse", raft.id, term, true));
  }
}

/**
 * Answers a candidate (§5.2, §5.4.1). Learners answer too: they may not have received the membership that makes them voters, and
 * a candidate counts only the voters of its own membership.
 *
 * A server that started with an empty log cannot know whether it is new, or a former voter that lost its votes and
 * acknowledged entries with its disk. While it is joining, it therefore votes only for a candidate that is adding it. That
 * is safe, because the old half of the joint membership must agree without it. Otherwise it waits for a leader that was
 * elected without its vote. Such a leader has every committed entry, since a majority without this server overlaps with any
 * other majority.
 */
export function handleVote(raft: ServerState, message: VoteMessage): void {
  const { type, from, term } = message;
  const able = !raft.joining || message.newcomer;
  const free =
    raft.votedFor === from ||
    (raft.votedFor === undefined && raft.leaderId === undefined) ||
    (type === "preVote" && term > raft.term);
  const granted = able && free && raft.log.isUpToDate({ index: message.lastIndex, term: message.lastTerm });
  if (type === "preVote") {
    // The response to a pre-vote has the requested term when granted, else this server's own, so that a candidate that is
    // behind learns it.
    raft.outbox.sendWhenDurable(response(raft, "preVoteResponse", from, granted ? term : raft.term, granted));
    return;
  }
  if (granted) {
    raft.votedFor = from;
    raft.electionElapsed = 0;
  }
  raft.outbox.sendWhenDurable(response(raft, "voteResponse", from, raft.term, granted));
}

/** Counts a response to this server's vote or pre-vote request. */
export function handleVoteResponse(raft: ServerState, message: VoteResponse): void {
  const asked = raft.role.kind === "preCandidate" ? "preVoteResponse" : "voteResponse";
  if (message.type !== asked) {
    return;
  }
  // A pre-vote granted in an earlier round has a different term than the election now proposed, and is ignored.
  if (message.type === "preVoteResponse" && message.granted && message.term !== raft.term + 1) {
    return;
  }
  record(raft, message.from, message.granted);
}

function record(raft: ServerState, id: NodeId, granted: boolean): void {
  const { role } = raft;
  if (role.kind !== "candidate" && role.kind !== "preCandidate") {
    return;
  }
  if (!role.votes.has(id)) {
    role.votes.set(id, granted);
  }
  switch (quorumVote(raft.log.conf.conf, (voter) => role.votes.get(voter))) {
    case "won":
      if (role.kind === "preCandidate") {
        campaign(raft, "vote");
      } else {
        raft.becomeLeader();
      }
      return;
    case "lost":
      raft.becomeFollower(raft.term, undefined);
      return;
    default:
  }
}

function response(
  raft: ServerState,
  type: VoteResponse["type"],
  to: NodeId,
  term: Term,
  granted: boolean,
): VoteResponse {
  return { type, from: raft.id, to, term, granted };
}
