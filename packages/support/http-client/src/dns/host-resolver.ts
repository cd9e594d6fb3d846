import { lookup, NOTFOUND, TIMEOUT } from "node:dns/promises";
import { addAbortListener } from "node:events";
import { isIP } from "node:net";
import { queryNameServers } from "./name-servers.ts";
import { type ResolvConf, resolvConfReader, searchNames } from "./resolv-conf.ts";
import { systemFile, wordsByLine } from "./system-file.ts";

/** Some firewalls drop AAAA queries, so their response may take only this much longer than that of the A query. */
const ipv6WaitMs = 500;

/** `system` is the C library's `getaddrinfo`. */
type Source = "files" | "dns" | "system";

interface System {
  readonly platform: NodeJS.Platform;
  lookup(host: string, options: { all: true }): Promise<readonly { address: string }[]>;
}

/**
 * Finds the addresses of a host as Go's resolver does. `dns.lookup` runs only two lookups at a time, on the threads that also serve
 * the disk, and cannot be cancelled, so a few names without a response would delay all others.
 */
export class HostResolver {
  readonly #system: System;
  readonly #sources: () => readonly Source[];
  readonly #hosts: () => ReadonlyMap<string, readonly string[]>;
  readonly #resolvConf: () => ResolvConf;
  /** Callers share a running `getaddrinfo`, so the thread pool's queue has each name at most once. */
  readonly #systemLookups = new Map<string, Promise<string[]>>();

  /** @param directory - has `hosts`, `resolv.conf` and `nsswitch.conf` */
  constructor(directory = "/etc", system: System = { platform: process.platform, lookup }) {
    this.#system = system;
    // On macOS and Windows, only the system knows which name server is responsible for a domain.
    this.#sources = ["darwin", "win32"].includes(system.platform)
      ? () => ["files", "system"]
      : systemFile(`${directory}/nsswitch.conf`, parseSources);
    this.#hosts = systemFile(`${directory}/hosts`, parseHosts);
    this.#resolvConf = resolvConfReader(`${directory}/resolv.conf`);
  }

  /** @returns at least one address */
  async addressesOf(host: string, signal: AbortSignal): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    let code: string = NOTFOUND;
    for (const source of this.#sources()) {
      // The C library would occupy a thread while it waits for the same name servers. Multicast DNS does not need them.
      if (source === "system" && code === TIMEOUT && !/\.local\.?$/.test(host)) break;
      try {
        const addresses = await this.#ask(source, host, signal);
        if (addresses.length > 0) return addresses;
      } catch (error) {
        signal.throwIfAborted();
        if (code === NOTFOUND) code = (error as NodeJS.ErrnoException).code ?? code;
      }
    }
    const reason = code === NOTFOUND ? "no such host" : "the name servers failed";
    throw Object.assign(new Error(`could not look up ${host}: ${reason} (${code})`), { code });
  }

  async #ask(source: Source, host: string, signal: AbortSignal): Promise<readonly string[]> {
    if (source === "files") return this.#hosts().get(canonicalName(host)) ?? [];
    return source === "dns" ? search(host, this.#resolvConf(), signal) : this.#askSystem(host, signal);
  }

  #askSystem(host: string, signal: AbortSignal): Promise<string[]> {
    const running =
      this.#systemLookups.get(host) ??
      this.#system
        .lookup(host, { all: true })
        .then((found) => found.map(({ address }) => address))
        .finally(() => this.#systemLookups.delete(host));
    this.#systemLookups.set(host, running);
    return new Promise((resolve, reject) => {
      const listener = addAbortListener(signal, () => reject(signal.reason));
      void running.then(resolve, reject).then(() => listener[Symbol.dispose]());
    });
  }
}

/** Tries the search domains. @throws if no name has addresses, and a query has failed */
async function search(host: string, conf: ResolvConf, signal: AbortSignal): Promise<string[]> {
  let failure: unknown;
  for (const name of searchNames(host, conf)) {
    signal.throwIfAborted();
    try {
      const addresses = await queryAddresses(name, conf, signal);
      if (addresses.length > 0) return addresses;
    } catch (error) {
      failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return [];
}

async function queryAddresses(name: string, conf: ResolvConf, signal: AbortSignal): Promise<string[]> {
  const ipv6Wait = new AbortController();
  const listener = addAbortListener(signal, () => ipv6Wait.abort());
  let timer: NodeJS.Timeout | undefined;
  const [ipv4, ipv6] = await Promise.allSettled([
    queryNameServers(conf, signal, (resolver) => resolver.resolve4(name)).then((found) => {
      // A name that exists without an IPv4 address depends on the other response.
      if (found?.length !== 0) timer = setTimeout(() => ipv6Wait.abort(), ipv6WaitMs);
      return found;
    }),
    queryNameServers(conf, ipv6Wait.signal, (resolver) => resolver.resolve6(name)),
  ]);
  clearTimeout(timer);
  listener[Symbol.dispose]();
  signal.throwIfAborted();
  const addresses = [ipv4, ipv6].flatMap((result) => (result.status === "fulfilled" && result.value) || []);
  if (addresses.length > 0) return addresses;
  if (ipv4.status === "rejected") throw ipv4.reason;
  if (ipv6.status === "rejected" && ipv4.value !== undefined) throw ipv6.reason;
  return [];
}

/** Reads nsswitch.conf(5). Modules such as `mdns` and `myhostname` need the C library, and are asked last. */
function parseSources(text: string): Source[] {
  const line = /^\s*hosts\s*:([^#\n]*)/m.exec(text)?.[1] ?? "";
  const modules: string[] = line.replace(/\[.*?\]/g, " ").match(/\S+/g) ?? ["files", "dns"];
  const sources = new Set<Source>();
  for (const name of modules) {
    if (name === "files" || name === "dns") sources.add(name);
    // systemd-resolved reads the hosts file, and is the name server of resolv.conf.
    else if (name === "resolve") sources.add("files").add("dns");
  }
  if (modules.some((name) => name !== "files" && name !== "dns")) sources.add("system");
  return [...sources];
}

function parseHosts(text: string): Map<string, string[]> {
  const hosts = new Map<string, string[]>();
  for (const [address = "", ...names] of wordsByLine(text)) {
    if (isIP(address) === 0) continue;
    for (const name of names.map(canonicalName)) hosts.set(name, [...(hosts.get(name) ?? []), address]);
  }
  return hosts;
}

function canonicalName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
