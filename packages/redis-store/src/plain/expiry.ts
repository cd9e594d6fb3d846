/** The expiry of what is kept forever: the last millisecond that a `Date` can hold. */
const neverMs = 8.64e15;

/** Returns the expiry of a key whose newest content has the given timestamp (R18). The retention may be infinite. */
export function expiryOf(timestampMs: number, retentionMs: number): number {
  return Math.min(Math.ceil(timestampMs + retentionMs), neverMs);
}
