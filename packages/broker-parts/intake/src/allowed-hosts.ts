import type { ReadBatch } from "./batch.ts";
import type { Rejection } from "./reason.ts";

/** Rejects the reports of hosts that the sender may not report for, and returns the rest of the batch. O(reports). */
export function keepHosts(batch: ReadBatch, mayReportFor: (hostId: string) => boolean): ReadBatch {
  const isKept = batch.fragments.map(({ hostId }) => mayReportFor(hostId));
  if (!isKept.includes(false)) return batch;
  const kept = <Item>(items: readonly Item[]): Item[] => items.filter((_, index) => isKept[index]);
  const foreign = batch.fragments.flatMap(({ hostId }, index): Rejection[] => {
    if (isKept[index]) return [];
    const reportIndex = batch.reportIndexes[index]!;
    return [
      {
        reportIndex,
        hostId,
        name: "",
        reason: "host_not_allowed",
        field: `reports[${reportIndex}].host_id`,
        message: `expected a host that the sender may report for, got ${hostId}`,
      },
    ];
  });
  return {
    ...batch,
    fragments: kept(batch.fragments),
    reportIndexes: kept(batch.reportIndexes),
    sampleCounts: kept(batch.sampleCounts),
    places: kept(batch.places),
    rejections: [...batch.rejections, ...foreign].sort((a, b) => a.reportIndex - b.reportIndex),
  };
}
