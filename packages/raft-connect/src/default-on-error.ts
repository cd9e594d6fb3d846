import type { RaftError, RaftErrorCode } from "@mon/raft";

/**
 * Returns the error handler of a transport that has no `onError`. It emits one process warning for each kind of failure, so that a
 * cluster that cannot connect shows why. It ignores `RAFT_STOPPED`, and warns only at the tenth failure of a kind, because a few
 * failures are normal while nodes start and stop.
 */
export function defaultOnError(): (error: RaftError) => void {
  const counts = new Map<RaftErrorCode, number>();
  return ({ code, message }) => {
    const count = (counts.get(code) ?? 0) + 1;
    counts.set(code, count);
    if (count !== 10 || code === "RAFT_STOPPED") return;
    process.emitWarning(message, { code, detail: "Pass onError to ConnectTransport to get every error." });
  };
}
