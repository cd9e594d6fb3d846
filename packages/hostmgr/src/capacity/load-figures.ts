/** A broker records its own metrics once a minute. A Prometheus that scrapes the brokers adds a `job`. */
const ownMatcher = 'job=""';
const own = (metric: string): string => `${metric}{${ownMatcher}}`;
/** A value that is older than this is that of a broker that has stopped. */
const current = (metric: string): string => `max by (instance) (last_over_time(${own(metric)}[150s]))`;
const rate = (metric: string): string => `sum by (instance) (rate(${own(metric)}[3m]))`;
const p99 = (...metrics: string[]): string =>
  `histogram_quantile(0.99, sum by (instance, le) (${metrics.map((metric) => `rate(${own(`${metric}_bucket`)}[3m])`).join(" or ")}))`;
const usable = `(${current("mon_disk_used_bytes")} + ${current("mon_disk_free_bytes")})`;

/** The figures of a broker's load. Latencies are in seconds, and `cpu`, `memory` and `disk` are shares of what the broker may use. */
export type LoadFigure =
  | "samples"
  | "writeP99"
  | "queryP99"
  | "cpu"
  | "memory"
  | "series"
  | "disk"
  | "network";

/** PromQL for each figure, with the broker's id as `instance`. */
export const loadQueries: Readonly<Record<LoadFigure, string>> = {
  samples: rate("mon_intake_samples_total"),
  writeP99: p99("mon_intake_ack_duration_seconds", "mon_protocol_write_duration_seconds"),
  queryP99: p99("mon_query_duration_seconds"),
  // The mean keeps a start from looking like load.
  cpu: `max by (instance) (avg_over_time(${own("mon_cpu_time_ratio")}[5m])) and ${current("mon_cpu_time_ratio")}`,
  memory: current("mon_memory_utilization_ratio"),
  series: `${current("mon_store_live_series")} or ${current("mon_store_series")}`,
  disk: `${current("mon_disk_used_bytes")} / ${usable}`,
  network: `${rate("mon_network_receive_bytes_total")} + ${rate("mon_network_transmit_bytes_total")}`,
};

/** Comparing an hour with the same hour of the day before leaves out the daily cycle. */
const dailyGrowth = (metric: string): string =>
  `max by (instance) (avg_over_time(${own(metric)}[1h]) - avg_over_time(${own(metric)}[1h] offset 1d))`;

/** These read only the last five minutes. */
const presentQueries = {
  ...loadQueries,
  /** The share of the disk that the store takes. */
  storeShare: `${current("mon_store_bytes")} / ${usable}`,
};

const growthQueries = {
  cpuGrowth: dailyGrowth("mon_cpu_time_ratio"),
  memoryGrowth: dailyGrowth("mon_memory_utilization_ratio"),
  diskGrowth: `${dailyGrowth("mon_disk_used_bytes")} / ${usable}`,
};

/** A broker's load, and its growth in a day. What is not known is absent. */
export type BrokerFigures = { readonly nodeId: string } & {
  readonly [Figure in LoadFigure | "storeShare" | "cpuGrowth" | "memoryGrowth" | "diskGrowth"]?: number;
};

/**
 * Reads figures of brokers with one query, so that a busy broker admits or refuses them together. It selects the brokers by name, so
 * its cost does not depend on the number of hosts.
 *
 * @param part - the growth reads yesterday's data, so callers request it separately, and do not let the present figures depend on it
 * @param evaluate - evaluates an instant query at the present time
 */
export async function readFigures(
  nodeIds: readonly string[],
  part: "present" | "growth",
  evaluate: (
    query: string,
  ) => Promise<readonly { readonly labels: Readonly<Record<string, string>>; readonly value: number }[]>,
): Promise<BrokerFigures[]> {
  const pattern = nodeIds.map((nodeId) => nodeId.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  const named = `${ownMatcher}, instance=~${JSON.stringify(pattern)}`;
  const terms = Object.entries(part === "present" ? presentQueries : growthQueries).map(
    ([figure, query]) =>
      `label_replace(${query.replaceAll(ownMatcher, () => named)}, "figure", "${figure}", "", "")`,
  );
  const samples = (await evaluate(terms.join(" or "))).filter(({ value }) => Number.isFinite(value));
  return nodeIds.map((nodeId) => ({
    ...Object.fromEntries(
      samples
        .filter(({ labels }) => labels.instance === nodeId)
        .map(({ labels, value }) => [labels.figure, value]),
    ),
    nodeId,
  }));
}
