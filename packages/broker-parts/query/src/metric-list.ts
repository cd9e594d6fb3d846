import type { MetricEntry, SeriesSelector } from "@mon/store";
import type { Inventory } from "@mon/store/internal";
import { checksumPart, partLabel } from "@mon/store/internal";
import { invalidField } from "./errors.ts";
import { conditionsOf, type Selection } from "./selection.ts";
import { type QueryControl, YieldBudget } from "./yield-budget.ts";

/** Which metrics to list. */
export interface MetricListRequest extends Selection {
  /** The maximum number of metrics, from 1 to {@link metricsMax}, which is the default. */
  readonly limit?: number;
}

interface ListedMetric extends MetricEntry {
  readonly hasNativeHistograms?: boolean;
}

/** Metrics by name. */
export interface MetricList {
  readonly metrics: readonly ListedMetric[];
  /** Whether there are more. */
  readonly truncated: boolean;
}

/** How many metrics may be listed. */
const metricsMax = 10_000;

/**
 * The metrics that the chosen series belong to, the first `limit` of them by name.
 *
 * @throws {QueryError} QUERY_INVALID, QUERY_CANCELLED; errors of the store pass through
 */
export async function listMetrics(
  store: Inventory,
  request: MetricListRequest = {},
  control: Pick<QueryControl, "signal"> = {},
): Promise<MetricList> {
  const { hostIds, limit = metricsMax } = request;
  if (!Number.isSafeInteger(limit) || limit < 1 || limit > metricsMax) {
    throw invalidField("limit", `to be from 1 to ${metricsMax}`, limit);
  }
  const { matchers } = conditionsOf(request);
  const budget = new YieldBudget(control);
  const { signal } = budget;
  budget.assertNotCancelled();
  try {
    const metrics = await wholeMetricsOf(store, {
      matchers,
      ...(hostIds !== undefined && { hostIds }),
      ...(signal !== undefined && { signal }),
    });
    return { metrics: metrics.slice(0, limit), truncated: metrics.length > limit };
  } catch (error) {
    throw budget.errorFrom(error);
  }
}

/** Lists metrics with one series for each native histogram. The store is asked twice only if it has some. */
async function wholeMetricsOf(store: Inventory, selector: SeriesSelector): Promise<readonly ListedMetric[]> {
  const stored = await store.metrics(selector);
  if (!stored.some(({ labelNames }) => labelNames.includes(partLabel))) return stored;
  const matchers = [
    ...(selector.matchers ?? []),
    { label: partLabel, type: "=~", value: `|${checksumPart}` } as const,
  ];
  return (await store.metrics({ ...selector, matchers })).map((metric) => ({
    ...metric,
    ...(metric.labelNames.includes(partLabel) && { hasNativeHistograms: true }),
    labelNames: metric.labelNames.filter((name) => name !== partLabel),
  }));
}
