import { canaryHostId } from "@mon/store/internal";

/** Returns whether a shard of the store holds a host. */
export type ShardPredicate = (hostId: string) => boolean;

/** A series that the canary writes. */
export interface CanarySeries {
  readonly hostId: string;
  readonly labels: readonly { readonly name: string; readonly value: string }[];
}

/** The number of host ids that are tried for a shard. Each of Redis's 16,384 slots gets about twelve of them. */
const candidatesMax = 200_000;

/** Returns one series in each shard, or a single one for a store without shards. A failover does not change them. */
export function canarySeries(brokerId: string, shards: readonly ShardPredicate[]): CanarySeries[] {
  const series = shards.flatMap((holds) => {
    for (let probe = 0; probe < candidatesMax; probe++) {
      const candidate = seriesOf(brokerId, probe);
      if (holds(candidate.hostId)) return candidate;
    }
    return [];
  });
  return series.length > 0 ? series : [seriesOf(brokerId, 0)];
}

function seriesOf(brokerId: string, probe: number): CanarySeries {
  const instance = { name: "instance", value: brokerId };
  return {
    hostId: canaryHostId(brokerId, probe),
    labels: probe === 0 ? [instance] : [instance, { name: "probe", value: `${probe}` }],
  };
}
