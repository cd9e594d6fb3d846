import { hostResourceQueries, mountPointLabels } from "@mon/promql/host-resources";
import type { QueryWindow } from "../charts/step.ts";

export const CHARTS = ["cpu", "memory", "disk", "load", "network"] as const;
export type ChartName = (typeof CHARTS)[number];

/** With longer steps, the last sample of each step would miss most of the data, so gauges are averaged. */
const LAST_VALUE_STEP_MS_MAX = 300_000;

/** The matcher for the series of some hosts. */
export function hostMatcher(hostIds: readonly string[]): string {
  if (hostIds.length === 1) return `__host__=${JSON.stringify(hostIds[0])}`;
  return `__host__=~${JSON.stringify(hostIds.map((id) => id.replace(/[^\w-]/g, "\\$&")).join("|"))}`;
}

/** The query of each chart. Its series keep all their labels. */
export function chartQueries(
  hostIds: readonly string[],
  window: QueryWindow,
): Readonly<Record<ChartName, string>> {
  return hostResourceQueries({
    matchers: hostMatcher(hostIds),
    rateRange: window.rateWindow,
    ...(window.stepMs > LAST_VALUE_STEP_MS_MAX && { meanRange: `${window.stepMs}ms` }),
  });
}

/**
 * One query for all charts of a host. The label `chart` names the chart of a series.
 *
 * @param isDetailed - whether each file system and each direction of traffic has a series
 */
export function combinedQuery(hostId: string, window: QueryWindow, isDetailed: boolean): string {
  const queries = chartQueries([hostId], window);
  const by = isDetailed ? `by (${mountPointLabels.join(", ")}, direction) ` : "";
  return CHARTS.map((chart) => {
    const query =
      chart === "network" && !isDetailed ? `sum without (direction) (${queries[chart]})` : queries[chart];
    return `label_replace(max ${by}(${query}), "chart", "${chart}", "", "")`;
  }).join(" or ");
}
