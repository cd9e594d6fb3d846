import { longestMs } from "./clock.ts";

/** How long data is kept at this moment, in milliseconds. The option is a function where that can change; without it all is kept. */
export function retentionOf({
  retentionMs = longestMs,
}: {
  readonly retentionMs?: number | (() => number);
}): () => number {
  return typeof retentionMs === "number" ? () => retentionMs : retentionMs;
}
