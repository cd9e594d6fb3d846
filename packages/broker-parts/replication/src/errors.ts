/** What went wrong between brokers, for programs. All of it is worth another try. */
export type ReplicationErrorCode =
  /** A peer did not reply in time. */
  | "REPLICATION_PEER_SILENT"
  /** A peer refused for now, or a call to it failed. */
  | "REPLICATION_PEER_UNAVAILABLE"
  /** A peer is on a newer epoch; its rings are known now. */
  | "REPLICATION_WRONG_EPOCH"
  /** A copy does not match its manifest. */
  | "REPLICATION_COPY_DIFFERS"
  /** The cluster did not take a step of a hand-over. */
  | "REPLICATION_NOT_COMMITTED";

/** An error of this package; switch on {@link ReplicationError.code}, never on the message. */
export class ReplicationError extends Error {
  override readonly name = "ReplicationError";
  readonly code: ReplicationErrorCode;

  constructor(code: ReplicationErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** An error of another copy of this package is known by its code: npm installs two where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === ReplicationError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("REPLICATION_")
      : super[Symbol.hasInstance](error);
  }

  /** What a failed call is here: an error that says so, unless it is one already. */
  static from(error: unknown): ReplicationError {
    if (error instanceof ReplicationError) return error;
    const message = error instanceof Error ? error.message : String(error);
    return new ReplicationError("REPLICATION_PEER_UNAVAILABLE", message, { cause: error });
  }
}
