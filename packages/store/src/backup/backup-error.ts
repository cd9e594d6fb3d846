import { StoreError } from "../errors.ts";

/**
 * The input is not a backup, or is truncated or damaged. `code` is `STORE_BACKUP_INVALID`, or `STORE_VERSION_UNKNOWN` for a
 * backup that a newer version wrote.
 */
export class BackupError extends StoreError {
  /** The byte offset of the invalid part in the backup. */
  readonly offset: number;

  constructor(
    code: "STORE_BACKUP_INVALID" | "STORE_VERSION_UNKNOWN",
    offset: number,
    message: string,
    options?: { cause?: unknown },
  ) {
    super(code, message, options);
    this.offset = offset;
  }

  /** Recognises errors from other copies of this package, as {@link StoreError} does. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === BackupError
      ? error instanceof StoreError && "offset" in error
      : super[Symbol.hasInstance](error);
  }
}

/** Creates the error for an invalid part of a backup. */
export function invalidAt(offset: number, expected: string, got: string, cause?: unknown): BackupError {
  const message = `expected ${expected} at byte ${offset} of the backup, got ${got}`;
  return new BackupError("STORE_BACKUP_INVALID", offset, message, cause === undefined ? {} : { cause });
}
