/** The largest time that a `Date` can hold. As a retention it keeps everything. */
const longestMs = 8_640_000_000_000_000;

/** Returns a getter for the current retention in milliseconds. Without the option, everything is kept. */
export function retentionOf({
  retentionMs = longestMs,
}: {
  readonly retentionMs?: number | (() => number);
}): () => number {
  return typeof retentionMs === "number" ? () => retentionMs : retentionMs;
}
