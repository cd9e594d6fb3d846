import type { WriteFate } from "@mon/store";

/** The result for a report that is within retention by the local clock, but already expired by the server's clock. */
export const clocksDiffer: WriteFate = {
  status: "retry",
  reason:
    "the clock of redis is ahead of this one, so the report would expire at once: synchronize the clocks",
  retryDelayMs: 10_000,
};

const tooOld = new WeakSet<WriteFate>();

export function olderThanRetention(timestampMs: number, keepFromMs: number): WriteFate {
  const [got, from] = [timestampMs, keepFromMs].map((ms) => new Date(ms).toISOString());
  const reason = `older than retention: ${got} is before ${from}`;
  const result: WriteFate = { status: "rejected", reason };
  tooOld.add(result);
  return result;
}

/** Whether a fragment was rejected because it is older than the retention. */
export function isOlderThanRetention(result: WriteFate): boolean {
  return tooOld.has(result);
}
