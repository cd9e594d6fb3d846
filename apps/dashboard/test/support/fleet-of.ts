import type { Fleet, FleetHost, FleetUsage, HostUsage } from "../../src/hosts/fleet.ts";

/** A healthy host without labels, unless `change` says otherwise. */
export function hostOf(key: string, change: Partial<FleetHost> = {}): FleetHost {
  const usual = { sinceMs: 0, reason: "", labels: {}, addresses: "", sourceMask: 0, maintenance: undefined };
  return { key, state: "healthy", agentVersion: "", ...usual, ...change };
}

export function fleetOf(...hosts: FleetHost[]): Fleet {
  return { hosts, total: hosts.length, outages: [], labelCounts: new Map() };
}

export function usageOf(byHost: Readonly<Record<string, Partial<HostUsage>>>): FleetUsage {
  const none = { cpu: undefined, memory: undefined, disk: undefined, load: undefined };
  const entries = Object.entries(byHost).map(
    ([key, own]) => [key, { ...none, mountPoint: "", lastSeenMs: 1, isStale: false, ...own }] as const,
  );
  return { byHost: new Map(entries), isMean: false, missing: [] };
}
