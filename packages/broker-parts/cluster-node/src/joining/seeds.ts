import { lookup, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { formatHostAndPort, type HostAndPort, parseHostAndPort } from "@mon/base/internal";

/** The peer port of a broker. */
export type Seed = HostAndPort;

/** Resolves the names in a peer list. */
export interface SeedResolver {
  /** The addresses of a host name. */
  addressesOf(host: string): Promise<readonly string[]>;
  /** The hosts and ports of a service, the best first. */
  servicesOf(name: string): Promise<readonly Seed[]>;
  /** The peer addresses from multicast beacons. */
  discovered(): readonly Seed[];
}

/** Resolves host names with the system's resolver, and services with DNS SRV records. */
export const systemResolver: Omit<SeedResolver, "discovered"> = {
  async addressesOf(host) {
    return (await lookup(host, { all: true })).map(({ address }) => address);
  },
  async servicesOf(name) {
    const found = await resolveSrv(name);
    return found
      .sort((a, b) => a.priority - b.priority || b.weight - a.weight)
      .map(({ name: host, port }) => ({ host, port }));
  },
};

/** Maximum addresses that are used for one name. A name with more is unlikely to be that of a cluster. */
const addressesMax = 64;

/** An entry of a list, and the peer ports that it stands for now. */
export interface ResolvedSeed {
  readonly name: string;
  readonly addresses: readonly string[];
}

/**
 * Resolves a peer list to addresses. `host:port` gives every address of the host, because some brokers behind one name may be
 * down. `srv:name` gives those of a service, and `multicast` those from beacons. A name that does not resolve is kept as it is,
 * so calls to it fail until it does.
 */
export async function resolveSeeds(list: string, resolver: SeedResolver): Promise<ResolvedSeed[]> {
  const names = list.split(",").map((seed) => seed.trim());
  return await Promise.all(
    names
      .filter((name) => name !== "")
      .map(async (name) => {
        const ports = await portsOf(name, resolver);
        const addresses = await Promise.all(ports.map((port) => addressesOf(port, resolver)));
        return { name, addresses: [...new Set(addresses.flat())].slice(0, addressesMax) };
      }),
  );
}

async function addressesOf({ host, port }: Seed, resolver: SeedResolver): Promise<string[]> {
  const known = isIP(host) === 0 ? await resolver.addressesOf(host).catch(() => [host]) : [host];
  return known.map((address) => formatHostAndPort({ host: address, port }));
}

async function portsOf(seed: string, { servicesOf, discovered }: SeedResolver): Promise<readonly Seed[]> {
  if (seed === "multicast") return discovered();
  // A service that has no records now may have some at the next attempt.
  if (seed.startsWith("srv:")) return await servicesOf(seed.slice("srv:".length)).catch(() => []);
  const address = parseHostAndPort(seed);
  return address === undefined ? [] : [address];
}
