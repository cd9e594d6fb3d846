import type { Metric } from "@mon/proto/otlp";
import { seriesKey } from "@mon/store";
import { sortedLabels } from "./labels.ts";
import type { Resource } from "./resource.ts";

/** A metric of a request, with the name that it is stored under. */
export interface NamedMetric {
  readonly resource: Resource;
  readonly metric: Metric;
  readonly name: string;
}

/** A data point that is written to the series of another metric or another resource. */
export interface SharedSeries {
  readonly hostId: string;
  /** The series as a selector. */
  readonly series: string;
  /** The cause and the remedy, for the sender. */
  readonly message: string;
  /** Whether both points have the same timestamp. The intake notices only those. */
  readonly isSimultaneous: boolean;
}

/**
 * Finds the data points of one request that were sent as different series and are translated to the same one. Only the points of
 * metrics that share their name and their resource's labels with another source are looked at, which is rare.
 */
export function* sharedSeriesOf(metrics: readonly NamedMetric[]): Generator<SharedSeries, void, void> {
  for (const group of Map.groupBy(metrics, ({ name, resource }) => `${resource.labelsKey}${name}`).values()) {
    if (group.every((named) => isSameSource(named, group[0]!))) continue;
    const firstBySeries = new Map<string, { readonly named: NamedMetric; readonly timestampMs: bigint }>();
    for (const named of group) {
      const { resource, metric, name } = named;
      for (const { attributes, timeUnixNano } of metric.data.value?.dataPoints ?? []) {
        const series = seriesKey({ name, labels: sortedLabels(resource.labelsOf(attributes)) });
        const timestampMs = timeUnixNano / 1_000_000n;
        const first = firstBySeries.get(series);
        if (first === undefined) firstBySeries.set(series, { named, timestampMs });
        if (first === undefined || isSameSource(first.named, named)) continue;
        const isSimultaneous = first.timestampMs === timestampMs;
        yield { hostId: resource.hostId, series, message: messageOf(first.named, named), isSimultaneous };
      }
    }
  }
}

function isSameSource(a: NamedMetric, b: NamedMetric): boolean {
  return a.metric.name === b.metric.name && a.resource.infoKey === b.resource.infoKey;
}

function messageOf(first: NamedMetric, second: NamedMetric): string {
  if (first.metric.name !== second.metric.name)
    return `${first.metric.name} and ${second.metric.name} collide as ${second.name}: rename one, or set intake.keepNames`;
  const differing = first.resource.differingKeys(second.resource).slice(0, 3).join(", ");
  return `${second.metric.name}: resources that differ in ${differing} collide; add an attribute that tells them apart to otlp.promoteResourceAttributes`;
}
