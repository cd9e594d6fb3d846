import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { Host, Outage } from "@mon/hostmgr/hosts";
import type { GuardAlarm } from "@mon/hostmgr/internal";
import type { ClusterEventKind, FleetService } from "@mon/proto";
import type { QuerySource, QueryView } from "@mon/query";
import { connectionKey } from "@mon/rpc";
import { alarmMessage, hostStates } from "../host-message.ts";
import { FleetSnapshot } from "./fleet-snapshot.ts";
import { episodesIn, readStateChanges } from "./host-episodes.ts";
import type { Rejections } from "./rejections.ts";

/** A configuration change without its values. */
export interface ConfigEvent {
  readonly version: number;
  readonly atMs: number;
  readonly keys: readonly string[];
  /** Only administrators may see it. */
  readonly author: string;
}

/** A change of the cluster, with the fields of `mon.v1.ClusterEvent`. */
interface ClusterEvent {
  readonly kind: ClusterEventKind;
  readonly atMs: number;
  readonly subject: string;
}

/** What the service needs of the other parts of a broker. */
export interface FleetSources {
  /** Runs a query under the broker's limits of concurrency and time. If it gets the call's `context`, it may repeat `run`. */
  readonly guardedQuery: <T>(
    called: AbortSignal,
    run: (signal: AbortSignal) => Promise<T>,
    context?: HandlerContext,
  ) => Promise<T>;
  readonly configEvents: () => Promise<readonly ConfigEvent[]>;
  /** It may also return events outside of the range. */
  readonly clusterEvents: (
    view: QueryView,
    range: { readonly startMs: number; readonly endMs: number },
    signal: AbortSignal,
  ) => Promise<readonly ClusterEvent[]>;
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
const clusterEventsMax = 1_000;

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
        const events = await deps.clusterEvents(
          view,
          { startMs: range.startMs, endMs: Math.min(endMs, nowMs) },
          signal,
        );
        const changes = request.omitsEpisodes
          ? undefined
          : await readStateChanges(view, { ...range, brokerIds: deps.brokers(), signal });
        return { view, changes, events };
      };
      const [{ view, changes, events }, configEvents] = await Promise.all([
        deps.guardedQuery(context.signal, read, context),
        deps.configEvents(),
      ]);
      const episodes = changes === undefined ? [] : episodesIn({ startMs, endMs }, changes, deps.hosts());
      const isInRange = ({ atMs }: { readonly atMs: number }): boolean => atMs >= startMs && atMs <= endMs;
      const clusterEvents = events
        .filter(isInRange)
        .sort((a, b) => b.atMs - a.atMs || a.kind - b.kind || a.subject.localeCompare(b.subject));
      const omitted = clusterEvents.length - clusterEventsMax;
      // A caller without a role is admitted only while authentication is off, and may then do everything.
      const isAdmin = (context.values.get(connectionKey).caller?.role ?? "admin") === "admin";
      return {
        episodes: episodes.slice(0, episodesMax).map((episode) => ({
          key: episode.key,
          state: hostStates.valueOf(episode.state),
          startMs: BigInt(episode.startMs),
          endMs: BigInt(episode.endMs ?? 0),
        })),
        episodesTotal: episodes.length,
        configEvents: configEvents
          .filter(isInRange)
          .sort((a, b) => b.atMs - a.atMs || b.version - a.version)
          .map(({ version, atMs, keys, author }) => ({
            version,
            atMs: BigInt(atMs),
            keys: [...keys],
            author: isAdmin ? author : "",
          })),
        clusterEvents: clusterEvents
          .slice(0, clusterEventsMax)
          .map((event) => ({ ...event, atMs: BigInt(Math.round(event.atMs)) })),
        missing: [
          ...view.missing,
          ...(omitted > 0 ? [`${omitted} earlier changes of the cluster are not listed`] : []),
        ],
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
