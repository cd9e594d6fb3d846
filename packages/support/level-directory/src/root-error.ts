/** The innermost cause of an error that has a code. */
export interface RootError {
  /** Of LevelDB, such as LEVEL_LOCKED, or of the system, such as ENOSPC; empty when nothing has a code. */
  readonly code: string;
  readonly message: string;
}

/** The innermost coded cause of an error: abstract-level wraps LevelDB's, Node's carry their own. */
export function rootOf(error: unknown): RootError {
  let code = "";
  let message = String(error);
  for (let e: unknown = error; e instanceof Error; e = e.cause) {
    message = e.message;
    if ("code" in e && typeof e.code === "string") code = e.code;
  }
  return { code, message };
}
