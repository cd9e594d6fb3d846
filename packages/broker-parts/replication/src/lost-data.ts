import type { Loss } from "@mon/store";
import { type LossExtent, overlaps } from "@mon/store/internal";

/** Lists the samples of which no member may have a copy. */
export type LostData = () => readonly Loss[];

/** Returns the reasons of the losses that affect a read. */
export function reasonsIn(lostData: LostData | undefined, extent: LossExtent): string[] {
  return (lostData?.() ?? []).filter((loss) => overlaps(loss, extent)).map(({ reason }) => reason);
}
