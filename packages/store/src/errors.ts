/** The machine-readable cause of a {@link StoreError}. */
export type StoreErrorCode =
  /** The bytes are not a canonical fragment. Not retryable. */
  | "STORE_FRAGMENT_INVALID"
  /** A chunk or one of its columns is malformed or fails its checksum. Not retryable. */
  | "STORE_CHUNK_INVALID"
  /** A matcher has an unknown type, or a regular expression that RE2 rejects. Not retryable. */
  | "STORE_MATCHER_INVALID"
  /** The store is not open. Retryable once it is. */
  | "STORE_NOT_OPEN"
  /** Another process has the directory open. Not retryable. */
  | "STORE_LOCKED"
  /** The directory or address cannot be used: missing, read-only, no permission. Not retryable. */
  | "STORE_UNUSABLE"
  /** What is stored was written by another version. Not retryable. */
  | "STORE_VERSION_UNKNOWN"
  /** The disk or server has failed or is full. Retryable: the store reopens itself. */
  | "STORE_UNAVAILABLE"
  /** The input is not a backup, or is truncated or damaged. Not retryable. */
  | "STORE_BACKUP_INVALID"
  /** What was read back is not what was written. Not retryable. */
  | "STORE_CORRUPT";

/** An error of a store; switch on {@link StoreError.code}, never on the message. */
export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  /** Makes `instanceof` recognise errors from other copies of this package, which npm installs when versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === StoreError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("STORE_")
      : super[Symbol.hasInstance](error);
  }
}
