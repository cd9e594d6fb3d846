/** Identifies an error for programs. */
export type LevelDbErrorCode = "LEVELDB_DAMAGED";

/** The error for a LevelDB file that is missing or damaged. */
export class LevelDbError extends Error {
  readonly code: LevelDbErrorCode = "LEVELDB_DAMAGED";
  /** The path of the damaged file, or of the directory if a file is missing. */
  readonly path: string;

  constructor(path: string, message: string, options?: { cause?: unknown }) {
    super(`${path}: ${message}`, options);
    this.name = "LevelDbError";
    this.path = path;
  }

  /** Makes `instanceof` recognise errors from other copies of this package, which npm installs when versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === LevelDbError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("LEVELDB_")
      : super[Symbol.hasInstance](error);
  }
}

/** Converts a decoder's RangeError into a {@link LevelDbError} for a file. Other errors are returned unchanged. */
export function damageFrom(cause: unknown, path: string): unknown {
  return cause instanceof RangeError ? new LevelDbError(path, cause.message, { cause }) : cause;
}
