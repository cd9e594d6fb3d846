/** The codes of {@link ReplicationError}. All of them are retryable. */
export type ReplicationErrorCode =
  /** A peer did not reply in time. */
  | "REPLICATION_PEER_SILENT"
  /** A peer is temporarily refusing requests, or a call to it failed. */
  | "REPLICATION_PEER_UNAVAILABLE"
  /** A peer is on a newer epoch. This broker has now adopted the peer's rings. */
  | "REPLICATION_WRONG_EPOCH"
  /** A copy does not match its manifest. */
  | "REPLICATION_COPY_DIFFERS"
  /** The cluster did not commit a step of a hand-over. */
  | "REPLICATION_NOT_COMMITTED";

/** An error of this package; switch on {@link ReplicationError.code}, never on the message. */
export class ReplicationError extends Error {
  override readonly name = "ReplicationError";
  readonly code: ReplicationErrorCode;

  constructor(code: ReplicationErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** Wraps the error of a failed call as `REPLICATION_PEER_UNAVAILABLE`, unless it is a `ReplicationError` already. */
  static from(error: unknown): ReplicationError {
    if (error instanceof ReplicationError) return error;
    const message = error instanceof Error ? error.message : String(error);
    return new ReplicationError("REPLICATION_PEER_UNAVAILABLE", message, { cause: error });
  }
}
