import type { Loss } from "@mon/store";
import { type LossExtent, type LossRecord, overlaps } from "@mon/store/internal";

/** Lists the samples of which no member may have a copy. */
export type LostData = () => readonly Loss[];

/** Returns the reasons of the losses that affect a read. */
export function reasonsIn(lostData: LostData | undefined, extent: LossExtent): string[] {
  return (lostData?.() ?? []).filter((loss) => overlaps(loss, extent)).map(({ reason }) => reason);
}

/** Returns the reasons of the lost copies that affect a read, if they are on as many members as acknowledge a write. */
export function lostCopiesIn(
  records: readonly LossRecord[],
  { nodeIds, quorum }: { readonly nodeIds: readonly string[]; readonly quorum: number },
  extent: LossExtent,
): string[] {
  const lost = records.filter((record) => record.scope === "copy" && overlaps(record, extent));
  const reasons = nodeIds.flatMap((nodeId) => {
    const own = lost.filter(({ copies }) => copies[0]?.brokerId === nodeId);
    return own.length === 0 ? [] : `${nodeId}: ${own.map(({ reason }) => reason).join("; ")}`;
  });
  return reasons.length < quorum ? [] : reasons;
}
