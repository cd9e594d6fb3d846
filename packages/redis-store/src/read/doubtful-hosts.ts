import { nextQueryTurn } from "@mon/base/node";
import { compileMatchers, type SampleSelector } from "@mon/store";
import { type Catalogue, type HostState, selectSeriesInTurns } from "@mon/store/internal";

/** For a host with more series, asking Redis what has changed is cheaper than searching the series or reading them again. */
export const largeHostSeries = 4_096;
/** This many series of smaller hosts are searched for selected ones that seem to have ended. All further hosts count as doubtful. */
const checkedSeriesMax = 262_144;

/** Returns the hosts with selected series that seem to have ended before a range. Only Redis knows whether they have resumed. */
export async function doubtfulHosts(
  catalogue: Catalogue,
  hostIds: readonly string[],
  { matchers = [], range: { startMs }, signal }: SampleSelector,
): Promise<HostState[]> {
  // Regular expressions are left out, because this check does not yield.
  const equalities = matchers.filter(({ type }) => type === "=");
  const { matchesSeries } = compileMatchers(equalities);
  const hasEndedMatch = (host: HostState): boolean =>
    [...(host.lastSeenBefore(startMs) ?? [])].some((number) => matchesSeries(host.series.at(number)));
  const doubtful: HostState[] = [];
  const large = new Map<string, HostState>();
  let checked = 0;
  for (const host of catalogue.hostsOf(hostIds)) {
    if (host === undefined) continue;
    if (host.lastSeenMs < startMs) doubtful.push(host);
    else if (host.outline().oldestMs >= startMs) continue;
    else if (host.series.size > largeHostSeries) large.set(host.hostId, host);
    else {
      checked += host.series.size;
      if (checked > checkedSeriesMax || hasEndedMatch(host)) doubtful.push(host);
    }
  }
  if (large.size === 0 || !equalities.some(({ label }) => label === "__name__"))
    return [...doubtful, ...large.values()];
  // The index quickly finds the series of one metric, which most large hosts may lack.
  const selector = { hostIds: [...large.keys()], matchers: equalities, ...(signal && { signal }) };
  for await (const { hostId } of selectSeriesInTurns(catalogue, selector, () => nextQueryTurn(signal)))
    doubtful.push(large.get(hostId)!);
  return doubtful;
}
