import type { NodeId } from "./entry.ts";

/** The code of a `RaftError`. Codes are stable: switch on them, never on the message. The README explains each. */
export type RaftErrorCode =
  // Refused; nothing was appended.
  | "RAFT_NOT_LEADER"
  | "RAFT_NOT_MEMBER"
  | "RAFT_OVERLOADED"
  | "RAFT_PROPOSAL_TOO_LARGE"
  | "RAFT_TRANSFER_IN_PROGRESS"
  | "RAFT_TRANSFER_REFUSED"
  | "RAFT_TRANSFER_FAILED"
  | "RAFT_CHANGE_IN_PROGRESS"
  | "RAFT_CHANGE_REFUSED"
  | "RAFT_FENCED"
  | "RAFT_STOPPED"
  | "RAFT_TIMEOUT"
  | "RAFT_BUSY"
  // Appended; lost, or with an unknown result.
  | "RAFT_PROPOSAL_LOST"
  | "RAFT_OUTCOME_UNKNOWN"
  | "RAFT_RESULT_UNAVAILABLE"
  // Messages and peers.
  | "RAFT_MALFORMED"
  | "RAFT_INDEX_OVERFLOW"
  | "RAFT_TERM_FAR_AHEAD"
  | "RAFT_WRONG_CLUSTER"
  | "RAFT_WRONG_INCARNATION"
  | "RAFT_WRONG_NODE"
  | "RAFT_UNREACHABLE"
  // Storage.
  | "RAFT_STORAGE_FAILED"
  | "RAFT_STORAGE_HUNG"
  | "RAFT_STORAGE_LOCKED"
  | "RAFT_STORAGE_UNSUPPORTED"
  | "RAFT_LOG_CORRUPT"
  | "RAFT_LOG_COMPACTED"
  | "RAFT_SNAPSHOT_CORRUPT"
  | "RAFT_SNAPSHOT_MISSING"
  // The state machine.
  | "RAFT_FSM_FAILED"
  // A bug of this library or of a store; the node stops.
  | "RAFT_INVARIANT";

/**
 * Why a change of membership was refused.
 *
 * - `unchanged`: the membership is already as requested, as after a repeated change.
 * - `invalid`: the change does not fit the membership, names a node twice, or leaves no voter.
 * - `unsafe`: the resulting voters would have no working majority.
 */
export type ChangeRefusalReason = "unchanged" | "invalid" | "unsafe";

/** Details of some codes. */
export interface RaftErrorOptions {
  cause?: unknown;
  readonly leaderId?: NodeId | undefined;
  readonly index?: number | undefined;
  readonly reason?: ChangeRefusalReason | undefined;
}

/**
 * A failure that depends on the cluster, a disk or received bytes, so that it can happen to a correct caller. An invalid argument
 * is a `TypeError` or a `RangeError` instead.
 */
export class RaftError extends Error {
  override readonly name: "RaftError" = "RaftError";
  readonly code: RaftErrorCode;
  /** The leader, if the node knows it; with RAFT_NOT_LEADER. */
  readonly leaderId: NodeId | undefined;
  /** The log index of the error, if any. */
  readonly index: number | undefined;
  /** Set with RAFT_CHANGE_REFUSED, unless the node could not confirm the current membership. */
  declare readonly reason?: ChangeRefusalReason;

  constructor(code: RaftErrorCode, message: string, options: RaftErrorOptions = {}) {
    super(message, "cause" in options ? { cause: options.cause } : {});
    this.code = code;
    this.leaderId = options.leaderId;
    this.index = options.index;
    if (options.reason !== undefined) this.reason = options.reason;
  }

  /** Makes `instanceof` match by code, because npm may install several versions of this package side by side. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === RaftError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("RAFT_")
      : super[Symbol.hasInstance](error);
  }

  /**
   * Returns a `RaftError` unchanged, and wraps any other error, which is a bug of this library or a store.
   */
  static from(error: unknown): RaftError {
    if (error instanceof RaftError) {
      return error;
    }
    const { message } = error instanceof Error ? error : new Error(String(error));
    return new RaftError("RAFT_INVARIANT", `unexpected error: ${message}`, { cause: error });
  }
}

/**
 * Checks an invariant of this library or of a store. After a failure memory and disk may differ: the node stops, and acknowledges
 * nothing.
 *
 * @throws {RaftError} RAFT_INVARIANT when the condition is false
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) {
    throw new RaftError("RAFT_INVARIANT", message);
  }
}

/** Returns the result of a request, or the error with which it was refused. All other errors are thrown. */
export function orRefusal<Value>(request: () => Value): Value | RaftError {
  try {
    return request();
  } catch (error) {
    if (error instanceof RaftError && error.code !== "RAFT_INVARIANT") {
      return error;
    }
    throw error;
  }
}
