import { hostResourceQueries } from "@mon/promql/host-resources";
import type { QueryView } from "@mon/query";
import { allTime } from "@mon/store/internal";
import { detailNames } from "./host-details.ts";

/** All words of the queries. Besides the metrics they include functions and labels, which match no series or only widen the result. */
const words = Object.values(hostResourceQueries())
  .join(" ")
  .match(/[a-z_]\w*/gi)!;
const matchers = [
  { label: "__name__", type: "=~", value: [...new Set([...words, ...detailNames])].join("|") },
] as const;

/**
 * Finds the hosts that have any metric of a machine's resources with one search of the index. Evaluating the resources of a device
 * that has none would take dozens of lookups.
 *
 * @param hostIds - the candidates; by default all hosts
 * @returns undefined if the store has no index for this
 */
export async function findMachineHosts(
  view: QueryView,
  signal: AbortSignal,
  hostIds?: readonly string[],
): Promise<ReadonlySet<string> | undefined> {
  // Without a range, a store may decline.
  const selector = { matchers, range: allTime, isApproximate: true, signal };
  const targets = await view.targets(hostIds === undefined ? selector : { ...selector, hostIds });
  return targets && new Set(targets.map(({ hostId }) => hostId));
}
