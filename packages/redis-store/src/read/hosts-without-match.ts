import { nextQueryTurn } from "@mon/base/node";
import type { HostsRequest } from "@mon/store/internal";
import { selectSeriesInTurns } from "@mon/store/internal";
import type { Mirror } from "./mirror.ts";

/** Returns the in-memory hosts that have no matching series. It stops searching once the requested page is full. */
export async function hostsWithoutMatch(
  { catalogue, stored }: Mirror,
  { matchers, prefix = "", after = "", limit }: HostsRequest,
): Promise<ReadonlySet<string> | undefined> {
  if (matchers === undefined) return undefined;
  const hostIds = catalogue.hostIds().filter((hostId) => hostId > after && hostId.startsWith(prefix));
  const without = new Set(hostIds);
  for await (const { hostId } of selectSeriesInTurns(
    catalogue,
    { hostIds, matchers },
    nextQueryTurn,
    stored,
  )) {
    without.delete(hostId);
    if (hostIds.length - without.size === limit) return new Set([...without].filter((id) => id < hostId));
  }
  return without;
}
