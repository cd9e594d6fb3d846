import type { RingPreview } from "@mon/cluster";
import type { ListStoreSizesResponse } from "@mon/proto";
import { printable } from "../text.ts";
import { formatBytes } from "../units.ts";

/** New copies arrive as chunks, which are then converted and merged. Both need room beside the result. */
const headroom = 2;

/**
 * Checks whether the brokers have the disk space for a ring change. Each keeps its old copies until all have their new ones.
 *
 * @param copies - the number of copies before the change
 * @returns one line for each broker: in `needs` if it has room, and otherwise in `problems`
 */
export function checkSpace(
  { stores, missing }: ListStoreSizesResponse,
  { flows }: RingPreview,
  copies: number,
): { readonly needs: string[]; readonly problems: string[] } {
  const copyBytes = stores.reduce((sum, { bytes }) => sum + Number(bytes), 0) / copies;
  const needs: string[] = [];
  const problems = missing.map(printable);
  for (const { nodeId, freeBytes } of stores) {
    const neededBytes = headroom * copyBytes * (flows.find(({ to }) => to === nodeId)?.share ?? 0);
    const need = `${printable(nodeId)} needs about ${formatBytes(Math.ceil(neededBytes))}`;
    const free = formatBytes(Number(freeBytes));
    if (neededBytes > freeBytes) problems.push(`${need}, but has only ${free} free`);
    else needs.push(`${need}, and has ${free} free`);
  }
  return { needs, problems };
}
