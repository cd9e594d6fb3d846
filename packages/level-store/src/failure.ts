import { rootOf } from "@mon/level-directory/internal";
import { LevelDbError } from "@mon/leveldb-check/internal";
import { StoreError, type StoreErrorCode } from "@mon/store";
import { codeOfSystemError, diskFailure } from "@mon/store-engine/internal";

const accessFailure = /Permission denied|Read-only file system|Not a directory/;

function codeOf(code: string, message: string): StoreErrorCode {
  switch (code) {
    case "LEVEL_LOCKED":
      return "STORE_LOCKED";
    case "LEVEL_CORRUPTION":
      return "STORE_CORRUPT";
    case "LEVEL_IO_ERROR":
      // LevelDB cannot find a file that its manifest or CURRENT refers to.
      if (message.includes("No such file")) return "STORE_CORRUPT";
      return accessFailure.test(message) ? "STORE_UNUSABLE" : "STORE_UNAVAILABLE";
    default:
      return codeOfSystemError(code);
  }
}

/** Converts an error of LevelDB or the file system into a {@link StoreError}. */
export function failureOf(cause: unknown, directory: string): StoreError {
  if (cause instanceof StoreError) return cause;
  if (cause instanceof LevelDbError) return new StoreError("STORE_CORRUPT", cause.message, { cause });
  const { code, message } = rootOf(cause);
  return diskFailure(codeOf(code, message), message, directory, cause);
}

/** Converts an error from locking the directory. It never reports corruption, because the lock holds no data. */
export function lockFailure(cause: unknown, directory: string): StoreError {
  const { code, message } = failureOf(cause, directory);
  return new StoreError(code === "STORE_CORRUPT" ? "STORE_UNAVAILABLE" : code, message, { cause });
}

/** Whether an error says that LevelDB found damaged bytes. */
export function isCorruption(error: unknown): boolean {
  return rootOf(error).code === "LEVEL_CORRUPTION";
}
