import { Code, ConnectError } from "@connectrpc/connect";
import { RaftError, type RaftErrorCode } from "@mon/raft";

/** The gRPC trailer that carries the Raft error code of a rejected call. */
export const codeTrailer = "mon-raft-code";

/** The gRPC status of each code, for tools that look at the wire. */
const statusOf: Readonly<Record<RaftErrorCode, Code>> = {
  RAFT_NOT_LEADER: Code.FailedPrecondition,
  RAFT_NOT_MEMBER: Code.FailedPrecondition,
  RAFT_OVERLOADED: Code.ResourceExhausted,
  RAFT_PROPOSAL_TOO_LARGE: Code.InvalidArgument,
  RAFT_TRANSFER_IN_PROGRESS: Code.Unavailable,
  RAFT_TRANSFER_REFUSED: Code.FailedPrecondition,
  RAFT_TRANSFER_FAILED: Code.Unavailable,
  RAFT_CHANGE_IN_PROGRESS: Code.Unavailable,
  RAFT_CHANGE_REFUSED: Code.FailedPrecondition,
  RAFT_FENCED: Code.Unavailable,
  RAFT_STOPPED: Code.Unavailable,
  RAFT_TIMEOUT: Code.DeadlineExceeded,
  RAFT_BUSY: Code.Unavailable,
  RAFT_PROPOSAL_LOST: Code.Aborted,
  RAFT_OUTCOME_UNKNOWN: Code.Unknown,
  RAFT_RESULT_UNAVAILABLE: Code.Unknown,
  RAFT_MALFORMED: Code.InvalidArgument,
  RAFT_INDEX_OVERFLOW: Code.OutOfRange,
  RAFT_TERM_FAR_AHEAD: Code.InvalidArgument,
  RAFT_WRONG_CLUSTER: Code.PermissionDenied,
  RAFT_WRONG_INCARNATION: Code.PermissionDenied,
  RAFT_WRONG_NODE: Code.PermissionDenied,
  RAFT_UNREACHABLE: Code.Unavailable,
  RAFT_STORAGE_FAILED: Code.Internal,
  RAFT_STORAGE_HUNG: Code.Internal,
  RAFT_STORAGE_LOCKED: Code.Internal,
  RAFT_STORAGE_UNSUPPORTED: Code.Internal,
  RAFT_LOG_CORRUPT: Code.DataLoss,
  RAFT_LOG_COMPACTED: Code.OutOfRange,
  RAFT_SNAPSHOT_CORRUPT: Code.DataLoss,
  RAFT_SNAPSHOT_MISSING: Code.NotFound,
  RAFT_FSM_FAILED: Code.Internal,
  RAFT_INVARIANT: Code.Internal,
};

/** Returns whether a string is an error code that this release knows. */
export function isRaftErrorCode(text: string): text is RaftErrorCode {
  return Object.hasOwn(statusOf, text);
}

/** Converts a local failure to the error that is returned to the peer. */
export function connectErrorFromFailure(failure: unknown): ConnectError {
  // Connect's own errors, such as for a malformed request, pass through.
  if (failure instanceof ConnectError) return failure;
  const { code, message } = RaftError.from(failure);
  return new ConnectError(message, statusOf[code], { [codeTrailer]: code });
}

/** Converts the failure of an outgoing call to the peer's Raft error if it sent one, and otherwise to RAFT_UNREACHABLE. */
export function raftErrorFromCall(failure: unknown, peer: string): RaftError {
  if (failure instanceof RaftError) return failure;
  const { rawMessage, metadata } = ConnectError.from(failure);
  const code = metadata.get(codeTrailer);
  const options = { cause: failure };
  if (code !== null && isRaftErrorCode(code)) return new RaftError(code, `${peer}: ${rawMessage}`, options);
  return new RaftError("RAFT_UNREACHABLE", `${peer} cannot be reached: ${rawMessage}`, options);
}
