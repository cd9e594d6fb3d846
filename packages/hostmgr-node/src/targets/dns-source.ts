import type { Resolver } from "node:dns/promises";
import type { Clock, Timer } from "@mon/base/internal";
import type { Labels } from "@mon/hostmgr/internal";
import { pollingSource, type TargetSource } from "@mon/hostmgr/targets";
import { queryNameServers, resolvConfReader, searchNames } from "@mon/http-client/internal";
import { addressLabel, metaLabels } from "./labels.ts";
import type { DnsSourceConfig } from "./source-config.ts";
import { SourceParts } from "./source-parts.ts";

const lookupsMax = 128;
/** After this time, the targets that were found no longer wait for the names without a response. */
const reportDelayMs = 2_000;

/** Creates the source of `dns_sd_configs`. A name that does not exist has no targets; one whose lookup fails keeps them. */
export function dnsSource(config: DnsSourceConfig, clock: Clock, resolvConfFile: string): TargetSource {
  const parts = new SourceParts(lookupsMax);
  const readResolvConf = resolvConfReader(resolvConfFile);
  return pollingSource({ clock, intervalMs: config.refreshIntervalMs ?? 30_000 }, async (sink, signal) => {
    const resolvConf = readResolvConf();
    let timer: Timer | undefined;
    await parts.refresh(config.names, sink, async (name) => {
      const targets = await search(searchNames(name, resolvConf), signal, (each) =>
        queryNameServers(resolvConf, signal, (resolver) => lookUp(resolver, each, config)),
      );
      timer ??= clock.setTimeout(() => parts.report(sink), reportDelayMs);
      // Servers rotate their records, which must not count as a change.
      targets.sort((a, b) => (a.__address__! < b.__address__! ? -1 : 1));
      return [{ id: name, labels: metaLabels("dns", { name }), targets }];
    });
    timer?.cancel();
  });
}

/** Returns the targets of the first name that exists. @throws if none is known to exist, and a lookup has failed */
async function search(
  names: readonly string[],
  signal: AbortSignal,
  query: (name: string) => Promise<Labels[] | undefined>,
): Promise<Labels[]> {
  let failure: unknown;
  for (const name of names) {
    signal.throwIfAborted();
    try {
      const targets = await query(name);
      if (targets !== undefined) return targets;
    } catch (error) {
      failure ??= error;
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
