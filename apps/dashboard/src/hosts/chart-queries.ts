import { hostResourceQueries } from "@mon/promql/host-resources";
import { mountPointLabels } from "@mon/promql/internal";

export const CHARTS = ["cpu", "memory", "disk", "load", "network", "diskIo"] as const;
export type ChartName = (typeof CHARTS)[number];

/** The matcher for the series of a host. */
export function hostMatcher(hostId: string): string {
  return `__host__=${JSON.stringify(hostId)}`;
}

/**
 * The query of each chart. Its series keep all their labels.
 *
 * @param selectors - those of {@link combinedQuery} that have samples. They limit the queries to the metrics of one program.
 */
export function chartQueries(
  hostId: string,
  selectors?: readonly string[],
): Readonly<Record<ChartName, string>> {
  return hostResourceQueries({
    matchers: hostMatcher(hostId),
    rateRange: "$__rate_interval",
    ...(selectors && { selectors }),
  });
}

/**
 * One query for all charts of a host. The label `chart` names the chart of a series, and `line` its file system or direction. Where two
 * programs report the same line, the higher value counts.
 *
 * @param isDetailed - whether each file system and each direction of traffic has a series
 */
export function combinedQuery(hostId: string, isDetailed: boolean): string {
  const queries = chartQueries(hostId);
  const linesOf = (chart: ChartName): string => {
    const query = queries[chart];
    const isTraffic = chart === "network" || chart === "diskIo";
    if (!isDetailed && isTraffic) return `max(sum without (direction) (${query}))`;
    if (!isDetailed || !(isTraffic || chart === "disk")) return `max(${query})`;
    const named = (isTraffic ? ["direction"] : mountPointLabels).reduceRight(
      (inner, label) => `label_replace(${inner}, "line", "$1", "${label}", "(.+)")`,
      query,
    );
    return `max by (line) (${named})`;
  };
  return CHARTS.map((chart) => `label_replace(${linesOf(chart)}, "chart", "${chart}", "", "")`).join(" or ");
}
