import type { WriteFate } from "@mon/store";

/** The result for a report that is within retention by the local clock, but already expired by the server's clock. */
export const clocksDiffer: WriteFate = {
  status: "retry",
  reason:
    "the clock of redis is ahead of this one: by it the report is older than retention; set the clocks right",
  retryDelayMs: 10_000,
};

const tooOld = new WeakSet<WriteFate>();

export function olderThanRetention(timestampMs: number, keepFromMs: number): WriteFate {
  const [got, from] = [timestampMs, keepFromMs].map((ms) => new Date(ms).toISOString());
  const reason = `older than retention: ${got} is before ${from}`;
  const fate: WriteFate = { status: "rejected", reason };
  tooOld.add(fate);
  return fate;
}

/** Whether a fragment was rejected because it is older than the retention. */
export function isOlderThanRetention(fate: WriteFate): boolean {
  return tooOld.has(fate);
}
