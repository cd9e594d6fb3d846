import { lookup, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { formatHostAndPort, type HostAndPort, parseHostAndPort } from "@mon/base/address";

/** The peer port of a broker. */
export type Seed = HostAndPort;

/** What names are looked up with. */
export interface SeedResolver {
  /** The addresses of a host name. */
  addressesOf(host: string): Promise<readonly string[]>;
  /** The hosts and ports of a service, the best first. */
  servicesOf(name: string): Promise<readonly Seed[]>;
  /** Those that beacons name. */
  discovered(): readonly Seed[];
}

/** Names as the machine knows them, and services as its DNS does. */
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

/** Addresses that are asked; a name that has more is that of something else. */
const addressesMax = 64;

/** An entry of a list, and the peer ports that it stands for now. */
export interface ResolvedSeed {
  readonly name: string;
  readonly addresses: readonly string[];
}

/**
 * The peer ports that a list means: `host:port` for every address that the host has, as the brokers behind one name may not
 * all be there, `srv:name` for those of a service, and `multicast` for those that beacons name. An unknown name stands for
 * itself, and fails when it is asked; it may be known later.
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
  // One that has no entries now may have some at the next try.
  if (seed.startsWith("srv:")) return await servicesOf(seed.slice("srv:".length)).catch(() => []);
  const address = parseHostAndPort(seed);
  return address === undefined ? [] : [address];
}
