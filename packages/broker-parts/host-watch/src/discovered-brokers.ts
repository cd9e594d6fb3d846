import type { Beacon } from "@mon/hostmgr/hosts";
import type { BeaconFault } from "@mon/hostmgr/internal";
import { LRUCache } from "lru-cache";

/** Peer addresses from beacons, for a broker that wants to join a cluster. */
export interface PeerAddresses {
  readonly addresses: readonly { readonly host: string; readonly port: number }[];
  /** A readable reason why there are no addresses; empty if there are some. */
  readonly problem: string;
}

/** How long a broker is remembered, in milliseconds. This allows two of its beacons to be lost. */
const rememberedMs = 90_000;
/** Maximum number of remembered brokers. The one with the oldest beacon is evicted. */
const brokersMax = 64;

/** The cluster members known from beacons. A beacon is only a hint: joining still needs a token, as with any other address. */
export class DiscoveredBrokers {
  /** The brokers that were found, keyed by host and port. */
  readonly #brokers = new LRUCache<string, { host: string; port: number; clusterId: string; atMs: number }>({
    max: brokersMax,
  });

  note(host: string, { port, clusterId }: Pick<Beacon, "port" | "clusterId">, atMs: number): void {
    this.#brokers.set(`${host}:${port}`, { host, port, clusterId, atMs });
  }

  /**
   * Returns the addresses of a cluster's brokers.
   *
   * @param clusterId - empty to accept any cluster, provided that only one sends beacons
   * @param dropped - the number of dropped beacons, by reason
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
