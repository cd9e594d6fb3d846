import type { RaftError, RaftErrorCode } from "@mon/raft";

const intervalMs = 60_000;

/** Returns an error handler that emits a process warning for each code at most once a minute. */
export function defaultOnError(): (error: RaftError) => void {
  const warnedAtMs = new Map<RaftErrorCode, number>();
  return ({ code, message, cause }) => {
    const nowMs = performance.now();
    // A peer refuses calls with RAFT_STOPPED for a moment whenever it starts or stops.
    if (code === "RAFT_STOPPED" || nowMs - (warnedAtMs.get(code) ?? -intervalMs) < intervalMs) return;
    warnedAtMs.set(code, nowMs);
    const reason = code === "RAFT_FSM_FAILED" && cause instanceof Error ? `: ${cause.message}` : "";
    process.emitWarning(message + reason, { code });
  };
}
