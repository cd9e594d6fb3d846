import type { WriteFate } from "@mon/store";

/** The result of a report that the server's clock has expired at once, although it is within retention by this clock. */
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

/** Whether a fragment was rejected because its data is not kept for so long. */
export function isOlderThanRetention(fate: WriteFate): boolean {
  return tooOld.has(fate);
}
