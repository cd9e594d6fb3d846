import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";
import type { Host, HostPage, HostQuery } from "@mon/hostmgr/hosts";
import type { FeedItem, GuardAlarm, HostOrder, WatchOptions } from "@mon/hostmgr/internal";
import {
  CheckPointSchema,
  type FindHostsRequest,
  HostOrder as HostOrderMessage,
  type HostScanSchema,
  type HostService,
  type UpdateHostRequest,
  type WatchedHost,
  WatchedHostSchema,
  type WatchHostsResponseSchema,
} from "@mon/proto";
import { type Caller, connectionKey, stopping } from "@mon/rpc";
import type { HostActivity } from "./host-event-message.ts";
import type { HostGuards } from "./host-guards.ts";
import type { HostHistoryReader } from "./host-history-reader.ts";
import {
  alarmMessage,
  checkMessage,
  hostSources,
  hostStates,
  stripMessage,
  transitionMessage,
  watchedHostMessage,
} from "./host-message.ts";
import type { HostRegistrar } from "./host-registrar.ts";
import { withConnectErrors } from "./host-request-error.ts";
import type { ScanRequest } from "./scan-target.ts";

/** Dependencies of {@link createHostService}. */
export interface HostServiceDeps {
  readonly hosts: {
    readonly guards: Pick<HostGuards, "alarms" | "force">;
    page(query: HostQuery): HostPage;
    find(key: string): Promise<Host | undefined>;
    ownerOf(key: string): string;
    activityOf(keys: readonly string[], withStrips: boolean): Promise<ReadonlyMap<string, HostActivity>>;
    watch(options: WatchOptions): AsyncIterableIterator<FeedItem>;
  };
  /** Reads a host's stored state changes, which include those from before the brokers last started. */
  readonly history: Pick<HostHistoryReader, "transitionsOf">;
  readonly registrar: HostRegistrar;
  /** The scans of all brokers. */
  readonly scans: {
    start(request: ScanRequest): Promise<MessageInitShape<typeof HostScanSchema>>;
    list(): Promise<MessageInitShape<typeof HostScanSchema>[]>;
    cancel(scanId: string): Promise<void>;
  };
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** How often an idle stream sends an empty message, in milliseconds, so that the caller knows that it is open. */
const keepAliveMs = 15_000;

const orders: Readonly<Record<HostOrderMessage, HostOrder>> = {
  [HostOrderMessage.UNSPECIFIED]: "key",
  [HostOrderMessage.STATE]: "state",
  [HostOrderMessage.SINCE]: "since",
  [HostOrderMessage.LAST_REPORT]: "lastReport",
  [HostOrderMessage.LAST_HEARTBEAT]: "lastHeartbeat",
  [HostOrderMessage.AGENT_VERSION]: "agentVersion",
};

/** `mon.v1.HostService`. */
export function createHostService(deps: HostServiceDeps): ServiceImpl<typeof HostService> {
  const { hosts, history, registrar, scans } = deps;
  return {
    async findHosts(request) {
      const {
        hosts: found,
        total,
        byState,
        next,
      } = await withConnectErrors(async () => hosts.page(queryOf(request)));
      const keys = found.map(({ key }) => key);
      const [activity, alarms] = await Promise.all([hosts.activityOf(keys, true), hosts.guards.alarms()]);
      return {
        hosts: found.map((host) =>
          wholeMessage({ ...host, ...activity.get(host.key) }, hosts.ownerOf(host.key)),
        ),
        total: BigInt(total),
        byState: [...byState].map(([state, count]) => ({
          state: hostStates.valueOf(state),
          hosts: BigInt(count),
        })),
        nextPageToken: next ?? "",
        alarm: alarmText(alarms),
      };
    },

    async getHost({ key }) {
      const host = await hosts.find(key);
      if (host === undefined)
        throw new ConnectError(
          `host ${key.slice(0, 128)} is not watched: it is unknown, has ended, or found no place at the limit of hosts`,
          Code.NotFound,
        );
      return {
        host: wholeMessage(host, hosts.ownerOf(host.key)),
        checks: [...host.checks].map(([checkId, check]) => checkMessage(checkId, check)),
        transitions: (await history.transitionsOf(host)).map(transitionMessage),
      };
    },

    watchHosts: ({ prefix, states }, context) => {
      const wanted = new Set(namesOf("states", states, hostStates));
      return watched(deps, context.signal, {
        filter: ({ key, to }) => key.startsWith(prefix) && (wanted.size === 0 || wanted.has(to)),
      });
    },

    async registerHost({ hostId, address, labels, leaseMs }, context) {
      const sent = {
        ...(hostId !== "" && { hostId }),
        ...(address !== "" && { address }),
        ...(Object.keys(labels).length > 0 && { labels }),
        ...(leaseMs !== 0n && { leaseMs: Number(leaseMs) }),
      };
      const { key, expiresAtMs = 0 } = await withConnectErrors(() =>
        registrar.register(sent, callerOf(context), context.signal),
      );
      return { key, expiresAtMs: BigInt(expiresAtMs) };
    },

    async updateHost(request, context) {
      await withConnectErrors(() => registrar.update(request.key, changeOf(request), callerOf(context)));
      return {};
    },

    async unregisterHost({ key, forget }, context) {
      const caller = callerOf(context);
      await withConnectErrors(() =>
        forget ? registrar.forget(key, caller) : registrar.unregister(key, caller),
      );
      return {};
    },

    async forceDown() {
      const brokers = await hosts.guards.force();
      return {
        brokers: brokers.map(({ brokerId, alarm, hostsDown, problem }) => ({
          brokerId,
          hostsDown: BigInt(hostsDown),
          problem,
          ...(alarm !== undefined && { alarm: alarmMessage(alarm) }),
        })),
      };
    },

    startScan: async (request) => ({ scan: await withConnectErrors(() => scans.start(request)) }),

    listScans: async () => ({ scans: await withConnectErrors(() => scans.list()) }),

    async cancelScan({ scanId }) {
      await withConnectErrors(() => scans.cancel(scanId));
      return {};
    },
  };
}

function callerOf({ values }: HandlerContext): Caller | undefined {
  return values.get(connectionKey).caller;
}

function wholeMessage(host: Host, brokerId: string): WatchedHost {
  const message = create(WatchedHostSchema, watchedHostMessage(host, brokerId));
  message.strip = stripMessage(host).map((point) => create(CheckPointSchema, point));
  return message;
}

async function* watched(
  { hosts, draining }: HostServiceDeps,
  called: AbortSignal,
  options: WatchOptions,
): AsyncGenerator<MessageInitShape<typeof WatchHostsResponseSchema>> {
  const signal = AbortSignal.any([called, draining]);
  const items = await withConnectErrors(async () => hosts.watch({ ...options, signal }));
  try {
    // Tells the caller that the subscription has begun: it gets all changes from now on.
    yield {};
    let next = items.next();
    for (;;) {
      const item = await within(next, keepAliveMs);
      if (item?.done) break;
      if (item !== undefined) next = items.next();
      yield item === undefined ? {} : itemMessage(item.value);
    }
  } finally {
    await items.return?.();
  }
  if (draining.aborted) throw stopping();
}

function itemMessage(item: FeedItem): MessageInitShape<typeof WatchHostsResponseSchema> {
  if (item.is === "missed") return { missed: BigInt(item.count) };
  return { key: item.transition.key, transition: transitionMessage(item.transition) };
}

function alarmText(alarms: ReadonlyMap<string, GuardAlarm>): string {
  if (alarms.size === 0) return "";
  const all = [...alarms.values()];
  const failing = all.reduce((sum, alarm) => sum + alarm.failing, 0);
  const watched = all.reduce((sum, alarm) => sum + alarm.of, 0);
  const sinceMs = Math.min(...all.map((alarm) => alarm.sinceMs));
  const since = `${new Date(sinceMs).toISOString().slice(0, 16).replace("T", " ")} UTC`;
  const brokers = [...alarms.keys()].sort().join(", ");
  return `${failing} of ${watched} hosts of ${brokers} failed at once, ${since}: they are suspect for now, because the broker's own network may be the cause`;
}

/** Returns the result of a promise, or undefined after `timeMs`. The promise can be awaited again. */
async function within<T>(awaited: Promise<T>, timeMs: number): Promise<T | undefined> {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const timer = setTimeout(resolve, timeMs, undefined);
  try {
    return await Promise.race([awaited, promise]);
  } finally {
    clearTimeout(timer);
  }
}

function queryOf(request: FindHostsRequest): HostQuery {
  const { states, sources, labels, text, isInMaintenance, order, isDescending, pageSize, pageToken } =
    request;
  const by = orders[order];
  if (by === undefined) throw new InvalidInputError(`order: expected 0 to 5, got ${order}`);
  return {
    ...(states.length > 0 && { states: namesOf("states", states, hostStates) }),
    ...(sources.length > 0 && { sources: namesOf("sources", sources, hostSources) }),
    ...(Object.keys(labels).length > 0 && { labels: new Map(Object.entries(labels)) }),
    ...(text !== "" && { text }),
    ...(isInMaintenance !== undefined && { isInMaintenance }),
    order: by,
    isDescending,
    ...(pageSize > 0 && { limit: pageSize }),
    ...(pageToken !== "" && { after: pageToken }),
  };
}

/** @throws {ConnectError} INVALID_ARGUMENT for a value that the enum does not have */
function namesOf<Name extends string, Value extends number>(
  field: string,
  values: readonly Value[],
  names: { nameOf(value: Value): Name | undefined },
): Name[] {
  return values.map((value) => {
    const name = names.nameOf(value);
    if (name !== undefined) return name;
    throw new ConnectError(`${field}: expected values of the enum, got ${value}`, Code.InvalidArgument);
  });
}

/** An update in the form of the HTTP API, which {@link HostRegistrar} validates. */
function changeOf({ labels, maintenance, endMaintenance }: UpdateHostRequest): object {
  const { untilMs = 0n, reason = "" } = maintenance ?? {};
  const begun = { ...(untilMs !== 0n && { untilMs: Number(untilMs) }), reason };
  return {
    ...(labels !== undefined && { labels: labels.values }),
    ...((endMaintenance || maintenance !== undefined) && { maintenance: endMaintenance ? null : begun }),
  };
}
