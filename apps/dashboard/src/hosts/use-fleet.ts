import { FleetService, type HostAlarm } from "@mon/proto";
import { useMemo } from "preact/hooks";
import { useRangeQuery } from "../api/use-promql.ts";
import { type Query, useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { type Fleet, type FleetUsage, fleetFrom, usageFrom } from "./fleet.ts";
import { detailsFrom, type FleetDetails } from "./host-details.ts";
import { useCriticalAlerts } from "./use-critical-alerts.ts";

export interface FleetStatus {
  /** Keeps its identity until a host changes. */
  readonly fleet: Fleet;
  /** Set while a broker keeps the hosts of a mass failure suspect. */
  readonly alarm: HostAlarm | undefined;
}

const INTERVAL_MS = 3_000;
/** The broker ends a slow query by its own limit. */
const USAGE_TIMEOUT_MS = 120_000;

/** The last responses outlive the views, so that the broker sends all hosts only when they have changed. */
const known: {
  fleet?: { readonly version: string; readonly value: Fleet };
  usage?: { readonly version: string; readonly value: FleetUsage };
} = {};

/** Returns all hosts with their states, labels and critical alerts. */
export function useFleet(): Query<FleetStatus> {
  const client = useClient(FleetService);
  const load = async (signal: AbortSignal): Promise<FleetStatus> => {
    const last = known.fleet;
    const { version, hosts, alarm } = await client.getFleet(
      { knownVersion: last?.version ?? "" },
      { signal },
    );
    known.fleet = hosts === undefined ? last! : { version, value: fleetFrom(hosts) };
    return { fleet: known.fleet.value, alarm };
  };
  const query = useQuery("fleet", load, { intervalMs: INTERVAL_MS });
  const alerts = useCriticalAlerts();
  const fleet = useMemo(() => {
    const plain = query.data?.fleet;
    if (plain === undefined || alerts.size === 0) return plain;
    const hosts = plain.hosts.map((host) =>
      alerts.has(host.key) ? { ...host, criticalAlerts: alerts.get(host.key)! } : host,
    );
    return { ...plain, hosts };
  }, [query.data?.fleet, alerts]);
  return { ...query, data: fleet && { fleet, alarm: query.data?.alarm } };
}

/**
 * Returns the resources of all hosts: the last values while the time range ends now, and otherwise the means over it.
 *
 * @param isWanted - false while the hosts are still loading, which this more expensive request would delay
 */
export function useFleetUsage(isWanted: boolean): Query<FleetUsage> {
  const client = useClient(FleetService);
  const isMean = useTimeRange().to !== "now";
  return useRangeQuery(
    isWanted ? "usage" : null,
    async ({ startMs, endMs }, signal) => {
      const last = known.usage;
      const range = isMean ? { startMs: BigInt(startMs), endMs: BigInt(endMs) } : {};
      const { version, resources } = await client.getFleetResources(
        { ...range, knownVersion: last?.version ?? "" },
        { signal, timeoutMs: USAGE_TIMEOUT_MS },
      );
      known.usage = resources === undefined ? last! : { version, value: usageFrom(resources, isMean) };
      return known.usage.value;
    },
    { intervalMs: isMean ? 60_000 : 5_000 },
  );
}

/**
 * Returns the figures that need the history of the hosts.
 *
 * @param hostId - empty for all hosts; null sends no request
 */
export function useFleetDetails(hostId: string | null): Query<FleetDetails> {
  const client = useClient(FleetService);
  const isMean = useTimeRange().to !== "now";
  return useRangeQuery(
    hostId,
    async ({ startMs, endMs }, signal) => {
      const range = isMean && { startMs: BigInt(startMs), endMs: BigInt(endMs) };
      const request = { ...range, hostId: hostId!, details: true };
      const { resources } = await client.getFleetResources(request, { signal, timeoutMs: USAGE_TIMEOUT_MS });
      return detailsFrom(resources!);
    },
    { intervalMs: 30_000, keepsPrevious: true },
  );
}
