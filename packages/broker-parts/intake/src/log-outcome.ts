import { decodeSamples, type Fragment, type WriteFate } from "@mon/store";
import type { ReadBatch } from "./batch.ts";
import type { Outcome } from "./outcome.ts";
import type { Sender } from "./rejection-entry.ts";
import type { RejectionLog } from "./rejection-log.ts";

/** Records the rejections, refusals and outliers of a sender's batch. */
export function logOutcome(log: RejectionLog, sender: Sender, batch: ReadBatch, outcome: Outcome): void {
  const { rejections, refusals } = outcome;
  log.add(rejections, sender);
  if (refusals.length > 0)
    log.record("unavailable", refusals.length, { ...sender, message: refusals[0]!.message });
  if (batch.outliers === undefined) return;
  // An outlier counts only if it was stored.
  const lost = new Set([...rejections, ...refusals].map(keyOf));
  for (const outlier of batch.outliers)
    if (!lost.has(keyOf(outlier)) && !lost.has(keyOf({ reportIndex: outlier.reportIndex })))
      log.record("outlier", 1, { ...sender, ...outlier });
}

/** Records what the store rejects of a queued report. Its sender was acknowledged earlier, and never learns of it. */
export function logQueuedWrite(log: RejectionLog, { hostId, bytes }: Fragment, fate: WriteFate): void {
  if (fate.status === "retry") return;
  const sender = { protocol: "mon", hostId };
  const { refusedSamples } = fate;
  if (refusedSamples !== undefined) {
    const samples = decodeSamples(bytes);
    const message = "the host was at its limit of series when the report left the queue";
    for (const [name, places] of Map.groupBy(refusedSamples, (place) => samples[place]!.name))
      log.record("series_limit", places.length, { ...sender, name, message });
  } else if (fate.status === "rejected") log.record("malformed", 1, { ...sender, message: fate.reason });
}

function keyOf({ reportIndex, sampleIndex }: { reportIndex: number; sampleIndex?: number }): string {
  return `${reportIndex} ${sampleIndex ?? "all"}`;
}
