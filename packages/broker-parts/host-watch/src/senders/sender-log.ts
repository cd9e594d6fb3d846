import type { SenderQuestion } from "@mon/hostmgr/hosts";
import type { SenderLink } from "@mon/intake";
import { LRUCache } from "lru-cache";
import {
  advanceRoute,
  Channel,
  channelHostsMax,
  gapSteps,
  type Route,
  senderNameOf,
  witnessMs,
} from "./route.ts";

/** What one broker has seen of a host's sender. Its fields are those of `SenderProgress`, which combines the views of all brokers. */
export interface SenderView {
  readonly sender: string;
  readonly witnesses: readonly string[];
  /** Whether the broker knows neither the host nor a witness, and has found the sender only by its name. */
  readonly isGuess: boolean;
  /** Whether the hosts are grouped only by the name of their sender. */
  readonly isByName: boolean;
  readonly quietMs: number;
  /** The time since the latest due time of any report. */
  readonly aheadMs: number;
  /** The time since the due time of the report that has recently lagged most; 0 if none has. */
  readonly laggingMs: number;
  readonly ownMs: number | undefined;
  readonly newestMs: number;
  readonly resumedMs: number;
}

/** How many witnesses a view names. */
const namedMax = 3;
/** A lag of less than this many intervals cannot make a report late. */
const lagIntervalsMin = 0.9;
/** The limit on the hosts that other brokers have named. A large fleet needs few of them, because each owner gets many of its hosts. */
const namedHostsMax = 10_000;
const never = Number.NEGATIVE_INFINITY;

type Reports = readonly { readonly hostId: string }[];

export interface SenderLogDeps {
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly monotonicNow: () => number;
  readonly routeOf: (hostId: string) => Route | undefined;
  /** The limit on the senders that are remembered by name. */
  readonly sendersMax: number;
}

/**
 * Records through which senders the reports of hosts arrive. Remote write and OTLP carry no identity of their sender, and many senders
 * may share an address. So a host's sender is known by its _witnesses_: the hosts that have arrived on the same channels. Their progress is
 * the sender's, also after it has reconnected. A report costs O(1).
 */
export class SenderLog {
  readonly #deps: SenderLogDeps;
  readonly #channels = new WeakMap<object, Channel>();
  /** The connections on which a load balancer has sent the calls of several senders. */
  readonly #pooled = new WeakSet<object>();
  /** For each name, the channel of the calls whose sender neither their connection nor their hosts show. */
  readonly #byName: LRUCache<string, Channel>;
  /** For each name, one host. After a restart of the brokers, a host that has not returned has no other witness. */
  readonly #named: LRUCache<string, Route>;
  /** For the hosts that a divided call has named, the channel on which this broker got its part. */
  readonly #byHost = new LRUCache<string, Channel>({ maxSize: namedHostsMax, sizeCalculation: () => 1 });

  constructor(deps: SenderLogDeps) {
    this.#deps = deps;
    const limit = { maxSize: deps.sendersMax, sizeCalculation: () => 1 };
    this.#byName = new LRUCache(limit);
    this.#named = new LRUCache(limit);
  }

  /** Returns the channel of some reports that have arrived together. */
  channelOf(link: SenderLink, reports: Reports): Channel {
    const channel = this.#channelOf(link, reports);
    channel.hostIds = link.hostIds;
    for (const id of link.hostIds ?? []) this.#byHost.set(id, channel);
    return channel;
  }

  #channelOf(link: SenderLink, reports: Reports): Channel {
    const { connection } = link;
    const firstId = reports[0]?.hostId;
    const first = firstId === undefined ? undefined : this.#deps.routeOf(firstId);
    const hasSeveralHosts = link.hasSeveralHosts === true || reports.some(({ hostId }) => hostId !== firstId);
    const isShared = connection === undefined || this.#isPooled(connection, link, first, reports);
    // A scraper keeps reporting a dead host, so the hosts of one request suffice, and they are of one sender also on a pooled connection.
    const isScrape = hasSeveralHosts && link.isScraper === true && first?.isScraped === true;
    const key = isShared || isScrape ? link : connection;
    const channel = this.#channels.get(key) ?? new Channel(link.name);
    this.#channels.set(key, channel);
    channel.link ??= link;
    const isNew = channel.link === link && channel.routes.length === 0;
    if (isScrape || (isNew && hasSeveralHosts && !isShared))
      return link.hasSeveralHosts ? this.#continued(link) : channel;
    if (first === undefined || !isNew || link.isStream) return channel;
    const name = link.name + (this.#hasOwnLabels(first, reports) ? first.labels.text : "");
    if (!this.#byName.has(name)) this.#byName.set(name, new Channel(link.name, "name"));
    return this.#byName.get(name)!;
  }

  /** The part of a call may have too few hosts to be witnesses, so it continues the channel of an earlier call that had one of its hosts. */
  #continued({ name, hostIds = [] }: SenderLink): Channel {
    const earlier = hostIds.map((id) => this.#byHost.get(id));
    return earlier.find((each) => each?.kind === "hosts" && each.name === name) ?? new Channel(name, "hosts");
  }

  /** Finds a host that arrives with calls that have named one of some hosts. @param sender - their sender's name */
  #relatedTo(hostIds: readonly string[], sender: string): Route | undefined {
    for (const id of hostIds) {
      const channel = this.#byHost.get(id);
      if (channel === undefined || !`${sender} (`.startsWith(`${channel.name} (`)) continue;
      const route = channel.routes.find((each) => each.isWitness && each.channel === channel);
      if (route !== undefined) return route;
    }
    return undefined;
  }

  /** Whether a connection has carried the calls of several senders, including this call. */
  #isPooled(connection: object, { name }: SenderLink, first: Route | undefined, reports: Reports): boolean {
    if (this.#pooled.has(connection)) return true;
    const channel = this.#channels.get(connection);
    if (channel === undefined) return false;
    const isPooled =
      channel.name !== name || (channel.isForeign(first) && this.#hasOwnLabels(first!, reports));
    if (isPooled) this.#pooled.add(connection);
    return isPooled;
  }

  /** Whether the labels of a host are those of its sender. They are not if they differ within one request. */
  #hasOwnLabels({ labels }: Route, reports: Reports): boolean {
    return reports.every(({ hostId }) => {
      const other = this.#deps.routeOf(hostId);
      return other?.isWitness !== true || other.labels.text === labels.text;
    });
  }

  /** Records a report of any kind, also one that says that its host cannot be reached. */
  note(
    channel: Channel,
    route: Route,
    mate: Route | undefined,
    timestampMs: number,
    atMs: number,
    arrivalMs: number,
  ): void {
    channel.arrivalMs = arrivalMs;
    // A timestamp from the future must not hide the reports that follow it.
    const knownMs = Math.min(timestampMs, atMs);
    if (knownMs <= route.timestampMs) return;
    advanceRoute(route, knownMs, atMs - knownMs, arrivalMs);
    route.previous = route.channel;
    route.channel = channel;
    if (mate !== route) route.mate = mate;
    channel.dueMs = Math.max(channel.dueMs, route.dueMs);
    channel.add(route);
  }

  /** Returns the name of a host's sender; undefined unless that forwards other hosts too. */
  senderOf(route: Route): string | undefined {
    if (!hasWitness(route) && namedWitnesses(route).length === 0) return undefined;
    const name = senderNameOf(route);
    this.#named.set(name, route);
    return name;
  }

  /** Returns what this broker has seen of a host's sender; undefined if it has seen nothing. */
  viewOf({ key, sender, intervalMs, witnesses: hinted }: SenderQuestion): SenderView | undefined {
    const { now, monotonicNow, routeOf } = this.#deps;
    const heard = routeOf(key);
    const own = heard?.channel === undefined ? undefined : heard;
    const name = own === undefined ? sender : senderNameOf(own);
    const hints = hinted.flatMap((id) => routeOf(id) ?? []).filter((route) => senderNameOf(route) === name);
    const related = this.#relatedTo([key, ...hinted], name);
    const known = own ?? hints[0];
    const first = known ?? related ?? this.#named.get(sender);
    if (first?.channel === undefined) return undefined;
    const all = withWitnesses([first, ...hints, ...(related === undefined ? [] : [related])]);
    const nowMs = monotonicNow();
    const { arrivalMs, dueMs, timestampMs, resumedMs, lagging } = latestOf(all, nowMs, intervalMs);
    const { channel } = first;
    const previous = first.previous?.name === channel.name ? first.previous : channel;
    const heardIds = all
      .slice(0, namedMax + 1)
      .filter((route) => route !== own)
      .slice(0, namedMax)
      .map(({ hostId }) => hostId);
    return {
      sender: first === related && known === undefined ? name : senderNameOf(first),
      witnesses: [...new Set([...heardIds, ...(own === undefined ? [] : namedWitnesses(own))])],
      isGuess: known === undefined && related === undefined,
      isByName: channel.kind === "name",
      quietMs: nowMs - Math.max(arrivalMs, channel.arrivalMs, previous.arrivalMs),
      aheadMs: nowMs - Math.max(dueMs, channel.dueMs, previous.dueMs),
      laggingMs: lagging === undefined ? 0 : nowMs - lagging.dueMs,
      ownMs: own === undefined || own.aliveMs === never ? undefined : nowMs - own.aliveMs,
      newestMs: now() - timestampMs,
      // A broker that gets only some of the requests cannot rule out a gap.
      resumedMs: first.usualStepMs > gapSteps * intervalMs ? 0 : nowMs - resumedMs,
    };
  }
}

/** The latest times of some routes, and the one that has recently lagged most. */
interface Latest extends Pick<Route, "arrivalMs" | "dueMs" | "timestampMs" | "resumedMs"> {
  lagging: Route | undefined;
}

function latestOf(routes: readonly Route[], nowMs: number, intervalMs: number): Latest {
  const latest: Latest = {
    arrivalMs: never,
    dueMs: never,
    timestampMs: never,
    resumedMs: never,
    lagging: undefined,
  };
  let lagMsMax = never;
  for (const route of routes) {
    const { arrivalMs, dueMs } = route;
    latest.arrivalMs = Math.max(latest.arrivalMs, arrivalMs);
    latest.dueMs = Math.max(latest.dueMs, dueMs);
    latest.timestampMs = Math.max(latest.timestampMs, route.timestampMs);
    latest.resumedMs = Math.max(latest.resumedMs, route.resumedMs);
    const lagMs = arrivalMs - dueMs;
    if (arrivalMs >= nowMs - 2 * intervalMs && lagMs >= lagIntervalsMin * intervalMs && lagMs > lagMsMax) {
      lagMsMax = lagMs;
      latest.lagging = route;
    }
  }
  return latest;
}

/** Returns the other hosts that the broker which received a host's last requests has named. Their owners know their progress. */
function namedWitnesses({ hostId, channel, previous }: Route): string[] {
  const earlier = previous?.name === channel?.name ? previous?.hostIds : undefined;
  return [...(channel?.hostIds ?? []), ...(earlier ?? [])].filter((id) => id !== hostId).slice(0, namedMax);
}

/** Adds the witnesses of some hosts, and theirs while there are few, because a single request may have only a few hosts. */
function withWitnesses(routes: readonly Route[]): Route[] {
  const all = new Set(routes);
  const visited = new Set<Channel>();
  // The loop also visits the routes that it adds. Most of them share their channels.
  for (const route of all) {
    const { mate, channel, previous } = route;
    if (mate !== undefined && isWitnessOf(route, mate)) all.add(mate);
    for (const each of [channel, previous]) {
      if (each === undefined || visited.has(each)) continue;
      visited.add(each);
      for (const other of each.routes) if (isWitnessOf(route, other)) all.add(other);
    }
    if (all.size >= channelHostsMax) break;
  }
  return [...all];
}

function hasWitness(route: Route): boolean {
  const { channel, previous, mate } = route;
  const isWitness = (other: Route): boolean => isWitnessOf(route, other);
  return (
    (mate !== undefined && isWitness(mate)) ||
    channel?.routes.some(isWitness) === true ||
    previous?.routes.some(isWitness) === true
  );
}

/** Whether a host that has shared a channel with `route` still comes from a sender of the same name. */
function isWitnessOf(route: Route, other: Route): boolean {
  return (
    other !== route &&
    other.isWitness &&
    other.channel?.name === route.channel?.name &&
    other.arrivalMs >= route.arrivalMs - witnessMs
  );
}
