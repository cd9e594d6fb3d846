import type { QuerySource } from "@mon/query";
import type { SeriesSelector } from "@mon/store";

/** A failover usually ends within this time. Rules rather fail meanwhile, because a partial result makes `absent` fire. */
const failoverMs = 30_000;

/** Gives rules partial results instead of errors while a shard of the store stays unavailable, so that other hosts still raise alerts. */
export function withReachableShards(source: QuerySource, shardOutageMs: () => number): QuerySource {
  return {
    view() {
      const view = source.view();
      if (shardOutageMs() < failoverMs) return view;
      const missing = new Set<string>();
      const partial = <Selector extends SeriesSelector>(selector: Selector): Selector => {
        missing.add("a shard of the store is unavailable");
        return { ...selector, skipsUnreachable: true };
      };
      // The other ways to read samples, and the division among brokers, need all shards.
      const { shares: _, ...rest } = view;
      return {
        ...rest,
        targets: async () => undefined,
        labelValues: async () => undefined,
        isLatestCostly: () => true,
        series: (selector) => view.series(partial(selector)),
        select: (selector) => view.select(partial(selector)),
        missing,
      };
    },
  };
}
