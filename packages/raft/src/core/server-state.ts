import type { LogIndex, LogPosition, NodeId, Term } from "../entry.ts";
import type { RaftError } from "../errors.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { Fetches } from "./fetches.ts";
import type { RaftLog } from "./log.ts";
import type { RawNodeOptions } from "./options.ts";
import type { Outbox } from "./outbox.ts";
import type { Role } from "./role.ts";

/** The part of a server that the role handlers may read and change. `Raft` implements it and documents each member. */
export interface ServerState {
  readonly id: NodeId;
  readonly options: RawNodeOptions;
  readonly log: RaftLog;
  readonly outbox: Outbox;
  readonly fetches: Fetches;
  readonly term: Term;
  readonly role: Role;
  readonly leaderId: NodeId | undefined;
  readonly readStates: ReadState[];
  votedFor: NodeId | undefined;
  joining: boolean;
  electionElapsed: number;
  snapshot: SnapshotMeta | undefined;
  restoring: SnapshotMeta | undefined;
  rebuildFrom: LogIndex | undefined;
  becomeFollower(term: Term, leaderId: NodeId | undefined): void;
  becomePreCandidate(): void;
  becomeCandidate(): void;
  becomeLeader(): void;
  respond(request: Requester, result: LogPosition | RaftError): void;
}

/** Identifies a request, and the node that waits for its outcome. */
export interface Requester {
  readonly from: NodeId;
  readonly requestId: number;
}

/** A confirmed read of this node; it can be answered once `index` is applied. */
export interface ReadState {
  readonly requestId: number;
  readonly index: LogIndex;
}
