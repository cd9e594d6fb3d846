import type { Loss } from "@mon/store/internal";
import { type LossExtent, type LossRecord, overlaps } from "@mon/store/internal";

/** Lists the samples of which no member may have a copy. */
export type LostData = () => readonly Loss[];

/** Returns the reasons of the losses that affect a read. */
export function reasonsIn(lostData: LostData | undefined, extent: LossExtent): string[] {
  return (lostData?.() ?? []).filter((loss) => overlaps(loss, extent)).map(({ reason }) => reason);
}

/** Returns why a member's copy may lack samples of a read, or undefined if no record says so. */
export function lostCopyIn(
  records: readonly LossRecord[],
  nodeId: string,
  extent: LossExtent,
): string | undefined {
  const lost = records.filter(
    (record) => record.scope === "copy" && record.copies[0]?.brokerId === nodeId && overlaps(record, extent),
  );
  return lost.length === 0 ? undefined : lost.map(({ reason }) => reason).join("; ");
}
