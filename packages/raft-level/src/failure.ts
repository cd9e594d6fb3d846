import { rootOf } from "@mon/level-directory/internal";
import { LevelDbError } from "@mon/leveldb-check/internal";
import { RaftError, type RaftErrorCode } from "@mon/raft";

function codeOf(code: string, message: string): RaftErrorCode {
  switch (code) {
    case "LEVEL_LOCKED":
      return "RAFT_STORAGE_LOCKED";
    case "LEVEL_CORRUPTION":
      return "RAFT_LOG_CORRUPT";
    case "LEVEL_IO_ERROR":
      // A missing file is one that another of LevelDB's files refers to, which means corruption.
      return message.includes("No such file") ? "RAFT_LOG_CORRUPT" : "RAFT_STORAGE_FAILED";
    default:
      return "RAFT_STORAGE_FAILED";
  }
}

const reasons: Partial<Record<RaftErrorCode, string>> = {
  RAFT_STORAGE_LOCKED: "another process has the storage open",
  RAFT_LOG_CORRUPT: "LevelDB's files are damaged",
};

/** Converts the error of an operation on a path to a {@link RaftError}. */
export function failureOf(cause: unknown, path: string): RaftError {
  if (cause instanceof RaftError) return cause;
  if (cause instanceof LevelDbError) return new RaftError("RAFT_LOG_CORRUPT", cause.message, { cause });
  const { code, message } = rootOf(cause);
  const raftCode = codeOf(code, message);
  const reason = reasons[raftCode] ?? "the files cannot be read or written";
  return new RaftError(raftCode, `${path}: ${reason}: ${message}`, { cause });
}

/** Converts the error from locking a directory. It is never reported as log corruption. */
export function lockFailure(cause: unknown, directory: string): RaftError {
  const { code, message } = failureOf(cause, directory);
  return new RaftError(code === "RAFT_LOG_CORRUPT" ? "RAFT_STORAGE_FAILED" : code, message, { cause });
}

/** Whether the error is that of a missing file or directory. */
export function isMissing(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ENOENT";
}

/** Creates the error for a corrupt log. */
export function corrupt(message: string, index?: number): RaftError {
  return new RaftError("RAFT_LOG_CORRUPT", message, { index });
}

/** Creates the error for a call after `close`. */
export function stopped(): RaftError {
  return new RaftError("RAFT_STOPPED", "the store is closed");
}

/** Checks the caller's part of the contract before anything is written. */
export function invariant(condition: boolean, message: () => string, index?: number): asserts condition {
  if (!condition) throw new RaftError("RAFT_INVARIANT", message(), { index });
}
