/** Longer than the time that a `Date` can hold: keeps everything. */
const longestMs = 8_640_000_000_000_000;

/** How long data is kept at this moment, in milliseconds. The option is a function where that can change; without it all is kept. */
export function retentionOf({
  retentionMs = longestMs,
}: {
  readonly retentionMs?: number | (() => number);
}): () => number {
  return typeof retentionMs === "number" ? () => retentionMs : retentionMs;
}
