/** Identifies an error for programs. */
export type LevelDbErrorCode = "LEVELDB_DAMAGED";

/** A file of a LevelDB is missing, or not as LevelDB wrote it. */
export class LevelDbError extends Error {
  readonly code: LevelDbErrorCode = "LEVELDB_DAMAGED";
  /** Its path; the directory's when a file is missing. */
  readonly path: string;

  constructor(path: string, message: string, options?: ErrorOptions) {
    super(`${path}: ${message}`, options);
    this.name = "LevelDbError";
    this.path = path;
  }

  /** An error of another copy of this package is known by its code: npm installs two where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === LevelDbError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("LEVELDB_")
      : super[Symbol.hasInstance](error);
  }
}

/** Turns an error of decoding into damage of a file; other errors stay as they are. */
export function damageFrom(cause: unknown, path: string): unknown {
  return cause instanceof RangeError ? new LevelDbError(path, cause.message, { cause }) : cause;
}
