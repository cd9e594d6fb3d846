import type { HostResources } from "@mon/proto";
import type { Broker } from "./broker.ts";
import { formatBytes } from "./units.ts";

/** The resources that hosts can be sorted by. */
export const resourceNames = ["cpu", "memory", "disk", "network", "load"] as const;
export type ResourceName = (typeof resourceNames)[number];

const hostsPerRequest = 1_000;

export function isResourceName(name: string): name is ResourceName {
  return resourceNames.some((known) => known === name);
}

/** Fetches the current resource usage of hosts, by host id, and the reasons why the result may be incomplete. */
export async function fetchResources(
  broker: Broker,
  ids: readonly string[],
): Promise<{ readonly byHost: ReadonlyMap<string, HostResources>; readonly missing: readonly string[] }> {
  const byHost = new Map<string, HostResources>();
  const missing = new Set<string>();
  for (let start = 0; start < ids.length; start += hostsPerRequest) {
    const hosts = ids.slice(start, start + hostsPerRequest);
    const response = await broker.query.queryHostResources({ hosts }, broker.call);
    for (const host of response.hosts) byHost.set(host.hostId, host);
    for (const reason of response.missing) missing.add(reason);
  }
  return { byHost, missing: [...missing] };
}

/** Formats a host's resource usage as table cells, in the order of {@link resourceNames}. */
export function resourceCells(host: HostResources | undefined): string[] {
  return resourceNames.map((name) => {
    const value = host?.[name];
    if (value === undefined) return "-";
    if (name === "load") return value.toFixed(2);
    return name === "network" ? `${formatBytes(Math.round(value))}/s` : `${(value * 100).toFixed(1)}%`;
  });
}
