import type { Beacon, BeaconFault } from "@mon/hostmgr/hosts";
import { LRUCache } from "lru-cache";

/** Peer addresses from beacons, for a broker that wants to join a cluster. */
export interface PeerAddresses {
  readonly addresses: readonly { readonly host: string; readonly port: number }[];
  /** Why there are none, for people; empty when there are some. */
  readonly problem: string;
}

/** How long a broker is remembered, in milliseconds: two of its beacons may get lost. */
const rememberedMs = 90_000;
/** Brokers that are remembered; beyond, the one heard from least recently is forgotten. */
const brokersMax = 64;

/** Brokers of clusters, as their beacons name them. A beacon is only a hint: joining needs a token, as with any other address. */
export class DiscoveredBrokers {
  /** By host and port. */
  readonly #brokers = new LRUCache<string, { host: string; port: number; clusterId: string; atMs: number }>({
    max: brokersMax,
  });

  note(host: string, { port, clusterId }: Pick<Beacon, "port" | "clusterId">, atMs: number): void {
    this.#brokers.set(`${host}:${port}`, { host, port, clusterId, atMs });
  }

  /**
   * The brokers of a cluster.
   *
   * @param clusterId - empty for the only cluster there is
   * @param dropped - how many beacons were dropped, by reason
   */
  of(clusterId: string, nowMs: number, dropped: Readonly<Record<BeaconFault, number>>): PeerAddresses {
    const there = [...this.#brokers.values()].reverse().filter(({ atMs }) => nowMs - atMs <= rememberedMs);
    const wanted = there.filter((broker) => clusterId === "" || broker.clusterId === clusterId);
    const clusters = new Set(wanted.map((broker) => broker.clusterId));
    if (clusters.size > 1) {
      const problem = `beacons of ${clusters.size} clusters arrive here: name one cluster in cluster.join`;
      return { addresses: [], problem };
    }
    return { addresses: wanted, problem: wanted.length > 0 ? "" : absenceReason(dropped) };
  }
}

function absenceReason({ forged, stale }: Readonly<Record<BeaconFault, number>>): string {
  if (forged > 0) return "beacons arrive, but they are signed with another hosts.multicast.secret";
  if (stale > 0) return "beacons arrive, but their timestamps are off: synchronize the clocks";
  return "no beacon of a broker of the cluster has arrived";
}
