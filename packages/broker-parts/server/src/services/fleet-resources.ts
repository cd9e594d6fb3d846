import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { FleetResourcesSchema, FleetService } from "@mon/proto";
import type { HostEntry, TimeRange } from "@mon/store";
import { hostsWithoutRuleIds } from "@mon/store/internal";
import { completeness } from "./completeness.ts";
import { callOf, runQuery } from "./guarded-query.ts";
import type { HostDetails } from "./host-details.ts";
import type { HostResources } from "./host-resources.ts";
import type { QueryDeps } from "./query-deps.ts";
import { SharedResults } from "./shared-results.ts";

type FleetResources = MessageInitShape<typeof FleetResourcesSchema>;
type FleetDeps = Omit<QueryDeps, "liveness" | "watch" | "watchHub">;

/** Hosts are evaluated in pages, which bounds the memory and the time for which other work waits. */
const hostsPerPage = 1_000;
const hostsMax = 250_000;
/** Hosts that have been silent for longer are not monitored any more, and get no values. */
const silentMsMax = 172_800_000;

/** `GetFleetResources` of `mon.v1.FleetService`. */
export function createFleetResources(
  deps: FleetDeps,
): Pick<ServiceImpl<typeof FleetService>, "getFleetResources"> {
  const results = new SharedResults<FleetResources>(() => performance.now());
  return {
    async getFleetResources({ startMs, endMs, knownVersion, details, hostId }, context) {
      const range = endMs === 0n ? undefined : { startMs: Number(startMs), endMs: Number(endMs) };
      if (range !== undefined && !(startMs >= 0n && startMs < endMs && Number.isSafeInteger(range.endMs))) {
        const message = `start_ms and end_ms: expected 0 ≤ start < end < 2^53, got ${startMs} and ${endMs}`;
        throw new ConnectError(message, Code.InvalidArgument);
      }
      const key = `${details ? "details " : ""}${range === undefined ? "last" : `${startMs}-${endMs}`}`;
      const read = (called: AbortSignal): Promise<FleetResources> =>
        runQuery(deps, { ...callOf(context), signal: called }, (signal) =>
          readFleet(deps, { range, details, hostId }, signal),
        );
      // Other callers may wait for the result of all hosts, so the first caller's signal does not cancel it.
      const resources = await (hostId === ""
        ? results.get(key, () => read(deps.draining))
        : read(context.signal));
      const version = `${key}/${resources.atMs}`;
      return { version, ...(version !== knownVersion && { resources }) };
    },
  };
}

interface Scope {
  readonly range: TimeRange | undefined;
  readonly details: boolean;
  /** Empty for all hosts. */
  readonly hostId: string;
}

type ListedHost = Pick<HostEntry, "hostId" | "lastSeenMs">;

async function readFleet(
  deps: FleetDeps,
  { range, details, hostId: only }: Scope,
  signal: AbortSignal,
): Promise<FleetResources> {
  const { findMachineHosts, queryHostDetails, queryHostResources } = await import(
    "../prometheus-api/engine.ts"
  );
  const { clock, samplesMax } = deps;
  const view = deps.source.view();
  const nowMs = Math.round(clock.now());
  const seenSinceMs = range?.startMs ?? nowMs - silentMsMax;
  const hosts: (Partial<Omit<HostResources, "lastSeenMs">> & HostDetails & ListedHost)[] = [];
  const missing: string[] = [];
  let machines: ReadonlySet<string> | undefined;
  for (let after: string | undefined = ""; after !== undefined; ) {
    if (hosts.length >= hostsMax) {
      missing.push(`only the first ${hostsMax} hosts have values`);
      break;
    }
    const request = { limit: hostsPerPage, seenSinceMs, ...(after !== "" && { after }) };
    const page: readonly ListedHost[] =
      only === ""
        ? await hostsWithoutRuleIds(view, request)
        : (await view.hosts({ prefix: only, limit: 1 })).filter(
            ({ hostId, series }) => hostId === only && series > 0,
          );
    if (after === "" && page.length === hostsPerPage) machines = await findMachineHosts(view, signal);
    const hostIds = page.map(({ hostId }) => hostId).filter((hostId) => machines?.has(hostId) ?? true);
    const query = {
      hostIds,
      nowMs,
      samplesMax,
      signal,
      range,
      resources: ["cpu", "memory", "disk", "load"] as const,
    };
    const found =
      hostIds.length === 0 ? [] : await (details ? queryHostDetails : queryHostResources)(view, query);
    const byId = new Map(found.map((host) => [host.hostId, host]));
    for (const { hostId, lastSeenMs } of page) hosts.push({ ...byId.get(hostId), hostId, lastSeenMs });
    after = page.length === hostsPerPage ? page.at(-1)?.hostId : undefined;
  }
  return {
    atMs: BigInt(nowMs),
    hostIds: hosts.map(({ hostId }) => hostId),
    lastSeenMs: hosts.map(({ lastSeenMs }) => BigInt(lastSeenMs)),
    cpu: hosts.map(({ cpu = Number.NaN }) => cpu),
    memory: hosts.map(({ memory = Number.NaN }) => memory),
    disk: hosts.map(({ disk = Number.NaN }) => disk),
    mountPoints: hosts.map(({ mountPoint = "" }) => mountPoint),
    load: hosts.map(({ load = Number.NaN }) => load),
    ...(details && {
      details: {
        diskIo: hosts.map(({ diskIo = Number.NaN }) => diskIo),
        fullInMs: hosts.map(({ fullInMs = Number.NaN }) => fullInMs),
        fillingMountPoints: hosts.map(({ fillingMountPoint = "" }) => fillingMountPoint),
        bootMs: hosts.map(({ bootMs = Number.NaN }) => bootMs),
        reboots: hosts.map(({ reboots = Number.NaN }) => reboots),
        exporters: hosts.map(({ exporter = "" }) => exporter),
      },
    }),
    missing: completeness(deps, [...missing, ...view.missing]).missing,
  };
}
