import { type FleetHosts, HostOrder, HostSource, type WatchedHost } from "@mon/proto";
import { type Broker, eachPage } from "./broker.ts";

/** What a list shows of a host that has a health state. */
export interface WatchedRow
  extends Pick<WatchedHost, "key" | "state" | "sinceMs" | "labels" | "agentVersion"> {
  readonly reason: string | undefined;
  readonly isOnlyReported: boolean;
  readonly lastHeartbeatMs?: bigint;
}

const pageSize = 1_000;
/** From this many hosts on, one response with columns replaces the pages. It may be a second old. */
const columnsFrom = 10_000n;

/** Fetches the hosts that have a health state, and whose keys start with a prefix. */
export async function fetchWatchedHosts(broker: Broker, prefix: string): Promise<readonly WatchedRow[]> {
  const rows: WatchedRow[] = [];
  const request = { text: prefix, order: HostOrder.STATE, pageSize };
  let isFirst = true;
  for await (const page of eachPage((pageToken) =>
    broker.hosts.findHosts({ ...request, pageToken }, broker.call),
  )) {
    const columns =
      isFirst && page.total >= columnsFrom ? (await broker.fleet.getFleet({}, broker.call)).hosts : undefined;
    if (columns !== undefined && columns.keys.length === columns.total) return rowsOfColumns(columns, prefix);
    isFirst = false;
    for (const host of page.hosts) if (host.key.startsWith(prefix)) rows.push(rowOfHost(host));
  }
  return rows;
}

function rowOfHost(host: WatchedHost): WatchedRow {
  const { key, state, sinceMs, labels, agentVersion, lastHeartbeatMs } = host;
  const isOnlyReported = host.sources.every((source) => source === HostSource.REPORT);
  return {
    key,
    state,
    sinceMs,
    labels,
    agentVersion,
    reason: host.lastTransition?.reason,
    isOnlyReported,
    lastHeartbeatMs,
  };
}

function rowsOfColumns(columns: FleetHosts, prefix: string): WatchedRow[] {
  const rows = columns.keys.map((key, i) => ({
    key,
    state: columns.states[i]!,
    sinceMs: columns.sinceMs[i]!,
    labels: columns.labelSets[columns.labelSetIndexes[i]!]!.values,
    agentVersion: columns.agentVersions[i]!,
    reason: columns.reasons[columns.reasonIndexes[i]!] || undefined,
    isOnlyReported: (columns.sourceMasks[i]! & ~(1 << HostSource.REPORT)) === 0,
  }));
  return rows.filter(({ key }) => key.startsWith(prefix));
}
