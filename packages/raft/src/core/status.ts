import type { ConfState } from "../conf-state.ts";
import type { LogIndex, LogPosition, NodeId, Term } from "../entry.ts";
import type { RoleName } from "./role.ts";
import type { ProgressState } from "./tracker/progress.ts";

/** The leader's view of another member. */
export interface ProgressStatus {
  readonly id: NodeId;
  readonly state: ProgressState;
  readonly session: number;
  readonly match: LogIndex;
  /** The last index that its state machine had at its last heartbeat response. For a member that does not report it, this follows `match`. */
  readonly applied: LogIndex;
  readonly next: LogIndex;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  readonly recentlyActive: boolean;
  readonly paused: boolean;
  readonly pendingSnapshot: LogIndex;
}

/** The status of a node, for display and metrics. An immutable copy. */
export interface Status {
  readonly id: NodeId;
  readonly role: RoleName;
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  readonly leaderId: NodeId | undefined;
  /** The position before the first entry of the log. */
  readonly base: LogPosition;
  readonly last: LogPosition;
  readonly stable: LogIndex;
  readonly committed: LogIndex;
  readonly applied: LogIndex;
  /**
   * Set while the state machine is invalid and waits for a snapshot of at least this index; see
   * {@link RawNode.rebuild}.
   */
  readonly rebuildFrom: LogIndex | undefined;
  /** The current membership and the index of its entry. */
  readonly conf: ConfState;
  readonly confIndex: LogIndex;
  readonly committedConf: ConfState;
  readonly cachedBytes: number;
  /** This and the following fields are set only on a leader. On other nodes they are zero or empty. */
  readonly uncommittedBytes: number;
  readonly pendingReads: number;
  readonly transferTarget: NodeId | undefined;
  /** The replication progress of each member, sorted by node id. */
  readonly progress: readonly ProgressStatus[];
}
