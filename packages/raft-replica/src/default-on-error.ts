import type { RaftError, RaftErrorCode } from "@mon/raft";

const intervalMs = 60_000;

/** Returns an error handler that emits a process warning for each code at most once a minute. */
export function defaultOnError(): (error: RaftError) => void {
  const warnedAtMs = new Map<RaftErrorCode, number>();
  return ({ code, message }) => {
    const nowMs = performance.now();
    if (nowMs - (warnedAtMs.get(code) ?? -intervalMs) < intervalMs) return;
    warnedAtMs.set(code, nowMs);
    process.emitWarning(message, { code });
  };
}
