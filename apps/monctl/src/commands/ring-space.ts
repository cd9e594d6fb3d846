import type { RingPreview } from "@mon/cluster";
import type { ListStoreSizesResponse } from "@mon/proto";
import { formatBytes } from "../units.ts";

/** New copies arrive as chunks, which are then converted and merged. Both need room beside the result. */
const headroom = 2;

/**
 * Lists why the brokers may lack the disk space for a ring change. Each keeps its old copies until all have their new ones.
 *
 * @param copies - the number of copies before the change
 */
export function spaceProblems(
  { stores, missing }: ListStoreSizesResponse,
  { flows }: RingPreview,
  copies: number,
): string[] {
  const copyBytes = stores.reduce((sum, { bytes }) => sum + Number(bytes), 0) / copies;
  const problems = [...missing];
  for (const { nodeId, freeBytes } of stores) {
    const neededBytes = headroom * copyBytes * (flows.find(({ to }) => to === nodeId)?.share ?? 0);
    if (neededBytes > freeBytes)
      problems.push(
        `${nodeId} needs about ${formatBytes(neededBytes)}, and has ${formatBytes(Number(freeBytes))} free`,
      );
  }
  return problems;
}
