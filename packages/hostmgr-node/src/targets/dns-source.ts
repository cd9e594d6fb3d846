import { NODATA, NOTFOUND, Resolver } from "node:dns/promises";
import type { Clock } from "@mon/base";
import { type Labels, pollingSource, type TargetSource } from "@mon/hostmgr/targets";
import { addressLabel, metaLabels } from "./labels.ts";
import { readResolvConf, searchNames } from "./resolv-conf.ts";
import type { DnsSourceConfig } from "./source-config.ts";
import { SourceParts } from "./source-parts.ts";

/** Creates the source of `dns_sd_configs`. A name that does not exist has no targets; one whose lookup fails keeps them. */
export function dnsSource(config: DnsSourceConfig, clock: Clock, resolvConfFile: string): TargetSource {
  const parts = new SourceParts();
  return pollingSource({ clock, intervalMs: config.refreshIntervalMs ?? 30_000 }, async (sink, signal) => {
    const resolvConf = await readResolvConf(resolvConfFile);
    // A new resolver has an empty cache.
    const resolver = new Resolver({ timeout: 2_000, tries: 2 });
    if (resolvConf.servers.length > 0) resolver.setServers(resolvConf.servers);
    const cancel = (): void => resolver.cancel();
    signal.addEventListener("abort", cancel);
    await parts.refresh(config.names, sink, async (name) => {
      const targets = await search(searchNames(name, resolvConf), signal, (each) =>
        lookUp(resolver, each, config),
      );
      // Servers rotate their records, which must not count as a change.
      targets.sort((a, b) => (a.__address__! < b.__address__! ? -1 : 1));
      return [{ id: name, labels: metaLabels("dns", { name }), targets }];
    });
    signal.removeEventListener("abort", cancel);
  });
}

/** Returns the targets of the first name that exists. @throws if none is known to exist, and a lookup has failed */
async function search(
  names: readonly string[],
  signal: AbortSignal,
  query: (name: string) => Promise<Labels[]>,
): Promise<Labels[]> {
  let failure: unknown;
  for (const name of names) {
    signal.throwIfAborted();
    try {
      return await query(name);
    } catch (error) {
      const code = error instanceof Error && "code" in error && error.code;
      if (code === NODATA) return [];
      if (code !== NOTFOUND) failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return [];
}

async function lookUp(
  resolver: Resolver,
  name: string,
  { type = "SRV", port }: DnsSourceConfig,
): Promise<Labels[]> {
  const named = (host: string, recordPort?: number): Labels => ({
    ...addressLabel(host, recordPort ?? port),
    ...metaLabels(`dns_${type.toLowerCase()}_record`, { target: `${host}.`, port: recordPort }),
  });
  switch (type) {
    case "SRV":
      return (await resolver.resolveSrv(name)).map((record) => named(record.name, record.port));
    case "MX":
      return (await resolver.resolveMx(name)).map(({ exchange }) => named(exchange));
    case "NS":
      return (await resolver.resolveNs(name)).map((host) => named(host));
    case "A":
      return (await resolver.resolve4(name)).map((address) => addressLabel(address, port));
    case "AAAA":
      return (await resolver.resolve6(name)).map((address) => addressLabel(address, port));
  }
}
