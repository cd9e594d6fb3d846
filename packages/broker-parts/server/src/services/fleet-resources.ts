import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { FleetResourcesSchema, FleetService } from "@mon/proto";
import { type HostEntry, hostsWithoutRuleIds, type TimeRange } from "@mon/store";
import { completeness } from "./completeness.ts";
import { callOf, runQuery } from "./guarded-query.ts";
import type { HostResources } from "./host-resources.ts";
import type { QueryDeps } from "./query-deps.ts";
import { SharedResults } from "./shared-results.ts";

type FleetResources = MessageInitShape<typeof FleetResourcesSchema>;
type FleetDeps = Omit<QueryDeps, "liveness" | "watch" | "watchHub">;

/** Hosts are evaluated in pages, which bounds the memory and the time for which other work waits. */
const hostsPerPage = 1_000;
const hostsMax = 100_000;
/** Hosts that have been silent for longer are not monitored any more, and get no values. */
const silentMsMax = 172_800_000;

/** `GetFleetResources` of `mon.v1.FleetService`. */
export function createFleetResources(
  deps: FleetDeps,
): Pick<ServiceImpl<typeof FleetService>, "getFleetResources"> {
  const results = new SharedResults<FleetResources>(() => performance.now());
  return {
    async getFleetResources({ startMs, endMs, knownVersion }, context) {
      const range = endMs === 0n ? undefined : { startMs: Number(startMs), endMs: Number(endMs) };
      if (range !== undefined && !(startMs >= 0n && startMs < endMs && Number.isSafeInteger(range.endMs))) {
        const message = `start_ms and end_ms: expected 0 ≤ start < end < 2^53, got ${startMs} and ${endMs}`;
        throw new ConnectError(message, Code.InvalidArgument);
      }
      const key = range === undefined ? "last" : `${startMs}-${endMs}`;
      // Other callers may wait for this result, so the first caller's signal does not cancel it.
      const resources = await results.get(key, () =>
        runQuery(deps, { ...callOf(context), signal: deps.draining }, (signal) =>
          readFleet(deps, range, signal),
        ),
      );
      const version = `${key}/${resources.atMs}`;
      return { version, ...(version !== knownVersion && { resources }) };
    },
  };
}

async function readFleet(
  deps: FleetDeps,
  range: TimeRange | undefined,
  signal: AbortSignal,
): Promise<FleetResources> {
  const { queryHostResources } = await import("../prometheus-api/engine.ts");
  const { clock, samplesMax } = deps;
  const view = deps.source.view();
  const nowMs = Math.round(clock.now());
  const seenSinceMs = range?.startMs ?? nowMs - silentMsMax;
  const hosts: (Partial<Omit<HostResources, "lastSeenMs">> & Pick<HostEntry, "hostId" | "lastSeenMs">)[] = [];
  const missing: string[] = [];
  for (let after: string | undefined = ""; after !== undefined; ) {
    if (hosts.length >= hostsMax) {
      missing.push(`only the first ${hostsMax} hosts have values`);
      break;
    }
    const request = { limit: hostsPerPage, seenSinceMs, ...(after !== "" && { after }) };
    const page: readonly HostEntry[] = await hostsWithoutRuleIds(view, request);
    const hostIds = page.map(({ hostId }) => hostId);
    const query = { hostIds, nowMs, samplesMax, signal, range, withNetwork: false };
    const found = page.length === 0 ? [] : await queryHostResources(view, query);
    const byId = new Map(found.map((host) => [host.hostId, host]));
    for (const { hostId, lastSeenMs } of page) hosts.push({ ...byId.get(hostId), hostId, lastSeenMs });
    after = page.length === hostsPerPage ? hostIds.at(-1) : undefined;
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
    missing: completeness(deps, [...missing, ...view.missing]).missing,
  };
}
