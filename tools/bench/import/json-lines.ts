import { type Fleet, seriesOf, timestampsOf } from "../queries/fleet/workload.ts";

/**
 * The orders of the series in a file. VictoriaMetrics exports one metric of all hosts after another. A script that converts the data of
 * each host writes one host after another.
 */
export const lineOrders = ["metric", "host"] as const;

/** A fleet's history as JSON lines, one for each series. */
export function* jsonLinesOf(fleet: Fleet, order: (typeof lineOrders)[number]): Generator<string> {
  const all = Array.from({ length: fleet.hosts }, (_, host) => {
    const timestampsMs = timestampsOf(fleet, host);
    const whole = timestampsMs.join();
    return seriesOf(fleet, host).map((series) => ({ ...series, timestampsMs, whole }));
  }).flat();
  const byMetric = Map.groupBy(all, ({ labels }) => labels.get("__name__"));
  for (const { labels, first, end, next, timestampsMs, whole } of order === "host"
    ? all
    : [...byMetric.values()].flat()) {
    const metric = JSON.stringify(Object.fromEntries(labels));
    const values = Array.from({ length: end - first }, next);
    const timestamps = values.length === fleet.scrapes ? whole : timestampsMs.subarray(first, end).join();
    yield `{"metric":${metric},"values":[${values}],"timestamps":[${timestamps}]}\n`;
  }
}
