import type { Acknowledgement } from "@mon/alerts/internal";
import { fingerprintOf } from "@mon/alerts/internal";
import type { SeriesSource } from "@mon/promql";
import { type ReadLimits, withRead } from "./inspect/limited-read.ts";

/** The acknowledgements of an older backup are restored as they are. */
const historyMsMax = 7 * 86_400_000;
/** The time that restored rules get for their first evaluation. */
const startMsMax = 300_000;

/**
 * Extends the acknowledgements of a backup to the occurrence that continues their alert. A new cluster may evaluate a rule before its
 * stored state is restored, and then gives the same problem a new start time.
 *
 * @throws {ConnectError} if the history cannot be read
 */
export async function continueAcknowledgements(
  all: readonly Acknowledgement[],
  reads: ReadLimits,
  nowMs: number,
): Promise<Acknowledgement[]> {
  const unresolved = await withRead(reads, reads.draining, ({ alertSource }) =>
    unresolvedOf(all, alertSource, nowMs),
  );
  return all.map((one) => (unresolved.has(one) ? { ...one, activeAtMs: nowMs + startMsMax } : one));
}

/** Returns the acknowledgements whose occurrence is in the history, and whose alert has not resolved since. */
async function unresolvedOf(
  all: readonly Acknowledgement[],
  source: SeriesSource,
  nowMs: number,
): Promise<Set<Acknowledgement>> {
  const byFingerprint = new Map(all.map((one) => [one.fingerprint, one]));
  const firstMs = Math.min(nowMs, ...all.map(({ createdAtMs }) => createdAtMs)) - startMsMax;
  const batches = source.select({
    matchers: [{ label: "__name__", type: "=", value: "ALERTS_FOR_STATE" }],
    afterMs: Math.max(firstMs, nowMs - historyMsMax),
    untilMs: nowMs,
    lastOnly: false,
  });
  const unresolved = new Set<Acknowledgement>();
  for await (const batch of batches) {
    for (const { labels, values } of batch) {
      const one = byFingerprint.get(fingerprintOf(labels.nameless));
      if (one === undefined) continue;
      // Each value is the start of an occurrence in seconds, or the stale marker that ends it.
      const last = values.findLastIndex((seconds) => Math.round(seconds * 1_000) <= one.activeAtMs);
      if (last >= 0 && !values.includes(Number.NaN, last)) unresolved.add(one);
    }
  }
  return unresolved;
}
