import { rootOf } from "@mon/level-directory/internal";
import { LevelDbError } from "@mon/leveldb-check/internal";
import { StoreError, type StoreErrorCode } from "@mon/store";

const accessFailure = /Permission denied|Read-only file system|Not a directory/;

function codeOf(code: string, message: string): StoreErrorCode {
  switch (code) {
    case "LEVEL_LOCKED":
      return "STORE_LOCKED";
    case "LEVEL_CORRUPTION":
      return "STORE_CORRUPT";
    case "ENOENT":
    case "ENOTDIR":
    case "EEXIST":
    case "EACCES":
    case "EPERM":
    case "EROFS":
      return "STORE_UNUSABLE";
    case "LEVEL_IO_ERROR":
      // LevelDB cannot find a file that its manifest or CURRENT refers to.
      if (message.includes("No such file")) return "STORE_CORRUPT";
      return accessFailure.test(message) ? "STORE_UNUSABLE" : "STORE_UNAVAILABLE";
    default:
      return "STORE_UNAVAILABLE";
  }
}

const reasons: Partial<Record<StoreErrorCode, string>> = {
  STORE_LOCKED: "another process has the store open",
  STORE_CORRUPT: "the files are damaged or incomplete",
  STORE_UNUSABLE: "the directory cannot be written",
};

/** Converts an error of LevelDB or the file system into a {@link StoreError}. */
export function failureOf(cause: unknown, directory: string): StoreError {
  if (cause instanceof StoreError) return cause;
  if (cause instanceof LevelDbError) return new StoreError("STORE_CORRUPT", cause.message, { cause });
  const { code, message } = rootOf(cause);
  const storeCode = codeOf(code, message);
  const reason = reasons[storeCode] ?? "the disk does not read or write";
  return new StoreError(storeCode, `${directory}: ${reason}: ${message}`, { cause });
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
