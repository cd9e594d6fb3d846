import type { ConfChange } from "./conf-change.ts";
import type { Entry, LogIndex, LogPosition, NodeId, Proposal, Term } from "./entry.ts";
import type { RaftErrorCode } from "./errors.ts";
import type { SnapshotMeta } from "./snapshot.ts";

/** The fields of every message. */
export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term; for `preVote` and a granted `preVoteResponse`, the term of the possible election. */
  readonly term: Term;
}

/** Asks for a vote (RequestVote, §5.2); as `preVote`, asks whether a vote would be given (thesis §9.6). */
export interface VoteMessage extends Envelope {
  readonly type: "vote" | "preVote";
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Set when the leader requested this election for a transfer. Voters then ignore the leader's lease. */
  readonly transfer: boolean;
  /**
   * Set when the voter is being added: the candidate's newest membership is joint, with the voter only in its new half. A joining
   * voter grants no other request: its log may have been lost.
   */
  readonly newcomer: boolean;
}

/** Answers a {@link VoteMessage}. */
export interface VoteResponse extends Envelope {
  readonly type: "voteResponse" | "preVoteResponse";
  readonly granted: boolean;
}

/**
 * Replicates entries (AppendEntries, §5.3). `entries` follow (`prevIndex`, `prevTerm`) without a gap; may be empty.
 */
export interface AppendMessage extends Envelope {
  readonly type: "append";
  /**
   * The id of the leader's record of this follower. Responses repeat it, so that those for an older record are ignored.
   */
  readonly session: number;
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
}

/** Answers an {@link AppendMessage} or a {@link SnapshotMessage}. */
export interface AppendResponse extends Envelope {
  readonly type: "appendResponse";
  readonly session: number;
  /** Accepted: the log equals the leader's up to here, and is durable. Rejected: the `prevIndex` that did not match. */
  readonly index: LogIndex;
  /**
   * Present when rejected: the follower's last position whose term is not above that of `prevIndex` at the leader.
   */
  readonly hint?: LogPosition;
}

/** Prevents elections, tells the commit index, and confirms leadership for reads. */
export interface HeartbeatMessage extends Envelope {
  readonly type: "heartbeat";
  readonly session: number;
  /**
   * The leader's commit index, at most the index that the follower is known to have. With its term, so that a follower applies it
   * only when its log matches there. Zeroes when there is none.
   */
  readonly commit: LogPosition;
  /** The newest read that waits for a confirmation of leadership; 0 for none. */
  readonly readSequence: number;
}

/** Answers a {@link HeartbeatMessage}. */
export interface HeartbeatResponse extends Envelope {
  readonly type: "heartbeatResponse";
  readonly session: number;
  readonly readSequence: number;
  /** The last index that the sender's state machine has. Releases before 0.6 omit it. */
  readonly applied?: LogIndex;
}

/**
 * Replaces the log up to the position of a snapshot (InstallSnapshot, §7). The bytes are sent separately: the receiver has
 * checked and stored all of them before it steps this message.
 */
export interface SnapshotMessage extends Envelope {
  readonly type: "snapshot";
  readonly session: number;
  readonly snapshot: SnapshotMeta;
}

/** Tells a voter to start an election immediately (thesis §3.10). */
export interface TimeoutNowMessage extends Envelope {
  readonly type: "timeoutNow";
}

/** Forwards proposals to the leader. */
export interface ProposeMessage extends Envelope {
  readonly type: "propose";
  /** Chosen by the sender, unique among its pending requests. */
  readonly requestId: number;
  readonly proposals: readonly Proposal[];
}

/** Forwards a change of membership to the leader. */
export interface ProposeChangeMessage extends Envelope {
  readonly type: "proposeChange";
  readonly requestId: number;
  readonly change: ConfChange;
}

/**
 * Answers {@link ProposeMessage} and {@link ProposeChangeMessage}: appended, which is not committed yet, or refused.
 */
export interface ProposeResponse extends Envelope {
  readonly type: "proposeResponse";
  readonly requestId: number;
  readonly outcome: ProposeOutcome;
}

/** The position of the first proposal (the others follow it), or why nothing was appended. */
export type ProposeOutcome =
  | { readonly index: LogIndex; readonly term: Term }
  | { readonly refused: RaftErrorCode };

/** Asks the leader for a read index. */
export interface ReadIndexMessage extends Envelope {
  readonly type: "readIndex";
  readonly requestId: number;
}

/** Answers a {@link ReadIndexMessage}: a state machine that has applied `index` is recent enough. */
export interface ReadIndexResponse extends Envelope {
  readonly type: "readIndexResponse";
  readonly requestId: number;
  readonly index: LogIndex;
}

/** Asks the leader to transfer leadership to `target`. */
export interface TransferMessage extends Envelope {
  readonly type: "transferLeadership";
  readonly target: NodeId;
}

/** Sends a fingerprint of the state machine to the leader. Only drivers evaluate it, not the core. */
export interface StateHashMessage extends Envelope {
  readonly type: "stateHash";
  /** The last entry that the state machine had applied. */
  readonly index: LogIndex;
  readonly hash: string;
}

/**
 * The leader tells a member that its state machine differs from that of a quorum. Valid in any term, because the fingerprint of a
 * quorum at an index never changes. Only drivers evaluate it.
 */
export interface DivergedMessage extends Envelope {
  readonly type: "diverged";
  readonly index: LogIndex;
  /** The fingerprint of a quorum at that index. */
  readonly hash: string;
}

/** Asks the leader for a snapshot to replace a diverged state machine. Only drivers evaluate it. */
export interface SnapshotRequestMessage extends Envelope {
  readonly type: "snapshotRequest";
  /** The lowest acceptable index of the snapshot. */
  readonly index: LogIndex;
}

/**
 * The messages between servers. They may be lost, duplicated, delayed and reordered. They are immutable and share their entries
 * with the log: a transport must not change them, and need not copy them.
 */
export type Message =
  | VoteMessage
  | VoteResponse
  | AppendMessage
  | AppendResponse
  | HeartbeatMessage
  | HeartbeatResponse
  | SnapshotMessage
  | TimeoutNowMessage
  | ProposeMessage
  | ProposeChangeMessage
  | ProposeResponse
  | ReadIndexMessage
  | ReadIndexResponse
  | TransferMessage
  | StateHashMessage
  | DivergedMessage
  | SnapshotRequestMessage;
