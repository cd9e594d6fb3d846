import { isJoint, membersOf } from "../conf-state.ts";
import type { NodeId, Term } from "../entry.ts";
import type { VoteMessage, VoteResponse } from "../message.ts";
import { quorumVote } from "./quorum/joint.ts";
import type { ServerState } from "./server-state.ts";

/** The kind of an election: a test whether it would win, after a timeout, or on the leader's request. */
export type CampaignKind = "preVote" | "vote" | "transfer";

/** Requests the votes of the newest membership. The server is electable and not the leader. */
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
    // A pre-vote needs no durability, so it counts immediately.
    record(raft, raft.id, true);
  } else {
    // Counts when it is durable, or a crash could let this server vote again in the term.
    raft.outbox.sendWhenDurable(response(raft, "voteResponse", raft.id, term, true));
  }
}

/**
 * Answers a candidate (§5.2, §5.4.1). Learners answer too: they may not have received the membership that makes them voters, and
 * a candidate counts only the voters of its own membership.
 *
 * A server that started with an empty log is either new or a former voter that lost its disk, and with it votes and acknowledged
 * entries; it cannot know which. So while it joins it votes only for a candidate that adds it, because the old half of the joint
 * membership decides without it. Otherwise it waits for a leader that was elected without it: that one has every committed entry,
 * since a majority without this server overlaps with any majority.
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

/** Counts a response. */
export function handleVoteResponse(raft: ServerState, message: VoteResponse): void {
  const asked = raft.role.kind === "preCandidate" ? "preVoteResponse" : "voteResponse";
  if (message.type !== asked) {
    return;
  }
  // A granted pre-vote of an older round has another term than the possible election.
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
