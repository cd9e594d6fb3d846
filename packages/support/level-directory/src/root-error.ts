/** The innermost cause of an error that has a code. */
export interface RootError {
  /** A code of LevelDB, such as LEVEL_LOCKED, or of the system, such as ENOSPC; empty if no cause has one. */
  readonly code: string;
  readonly message: string;
}

/** Returns the innermost code and message in an error's chain of causes, since abstract-level wraps LevelDB's errors. */
export function rootOf(error: unknown): RootError {
  let code = "";
  let message = String(error);
  for (let e: unknown = error; e instanceof Error; e = e.cause) {
    message = e.message;
    if ("code" in e && typeof e.code === "string") code = e.code;
  }
  return { code, message };
}
