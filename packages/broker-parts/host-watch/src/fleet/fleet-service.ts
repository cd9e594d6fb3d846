import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { Host, Outage } from "@mon/hostmgr/hosts";
import type { GuardAlarm } from "@mon/hostmgr/internal";
import type { FleetService } from "@mon/proto";
import type { QuerySource } from "@mon/query";
import { alarmMessage, hostStates } from "../host-message.ts";
import { FleetSnapshot } from "./fleet-snapshot.ts";
import { episodesIn, readStateChanges } from "./host-episodes.ts";
import type { Rejections } from "./rejections.ts";

/** A configuration change, reduced to what callers with read access may see. */
export interface ConfigEvent {
  readonly version: number;
  readonly atMs: number;
  readonly keys: readonly string[];
}

/** What the service needs of the other parts of a broker. */
export interface FleetSources {
  /** Runs a query under the broker's limits of concurrency and time. If it gets the call's `context`, it may repeat `run`. */
  readonly guardedQuery: <T>(
    called: AbortSignal,
    run: (signal: AbortSignal) => Promise<T>,
    context?: HandlerContext,
  ) => Promise<T>;
  readonly configEvents: () => readonly ConfigEvent[];
}

/** Dependencies of {@link createFleetService}. */
export interface FleetServiceDeps extends FleetSources {
  readonly nodeId: string;
  readonly source: QuerySource;
  /** All brokers that may have watched hosts, by id. */
  readonly brokers: () => readonly string[];
  readonly hosts: () => Iterable<Host>;
  readonly outages: () => readonly Outage[];
  readonly alarms: () => Promise<ReadonlyMap<string, GuardAlarm>>;
  readonly rejections: Pick<Rejections, "list">;
  readonly now: () => number;
}

/** The methods of `mon.v1.FleetService` that need no PromQL. */
export type FleetHandlers = Omit<ServiceImpl<typeof FleetService>, "getFleetResources">;

const episodesMax = 2_000;

export function createFleetService(deps: FleetServiceDeps): FleetHandlers {
  const snapshot = new FleetSnapshot(deps);
  return {
    async getFleet({ knownVersion }) {
      const alarm = combinedAlarm([...(await deps.alarms()).values()]);
      const { version, hosts } = snapshot.current();
      return {
        version,
        ...(version !== knownVersion && { hosts }),
        ...(alarm !== undefined && { alarm: alarmMessage(alarm) }),
      };
    },

    async getTimeline(request, context) {
      const [startMs, endMs] = [Number(request.startMs), Number(request.endMs)];
      if (startMs < 0 || endMs <= startMs) {
        const message = `start_ms and end_ms: expected 0 ≤ start < end, got ${startMs} and ${endMs}`;
        throw new ConnectError(message, Code.InvalidArgument);
      }
      const read = async (signal: AbortSignal) => {
        const view = deps.source.view();
        // Changes are read up to the present, because an episode may end after the requested range.
        const nowMs = Math.ceil(deps.now());
        const range = { startMs: Math.min(startMs, nowMs), endMs: nowMs };
        const changes = await readStateChanges(view, { ...range, brokerIds: deps.brokers(), signal });
        return { view, changes };
      };
      const { view, changes } = await deps.guardedQuery(context.signal, read, context);
      const episodes = episodesIn({ startMs, endMs }, changes, deps.hosts());
      return {
        episodes: episodes.slice(0, episodesMax).map((episode) => ({
          key: episode.key,
          state: hostStates.valueOf(episode.state),
          startMs: BigInt(episode.startMs),
          endMs: BigInt(episode.endMs ?? 0),
        })),
        episodesTotal: episodes.length,
        configEvents: deps
          .configEvents()
          .filter(({ atMs }) => atMs >= startMs && atMs <= endMs)
          .sort((a, b) => b.atMs - a.atMs || b.version - a.version)
          .map(({ version, atMs, keys }) => ({ version, atMs: BigInt(atMs), keys: [...keys] })),
        missing: [...view.missing],
      };
    },

    listRejections: ({ hostId }) => deps.rejections.list(hostId),
  };
}

function combinedAlarm(alarms: readonly GuardAlarm[]): GuardAlarm | undefined {
  if (alarms.length === 0) return undefined;
  return {
    sinceMs: Math.min(...alarms.map(({ sinceMs }) => sinceMs)),
    failing: alarms.reduce((sum, { failing }) => sum + failing, 0),
    of: alarms.reduce((sum, { of }) => sum + of, 0),
  };
}
