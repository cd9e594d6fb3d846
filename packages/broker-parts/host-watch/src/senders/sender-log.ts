import type { SenderQuestion } from "@mon/hostmgr/hosts";
import type { SenderLink } from "@mon/intake";
import { LRUCache } from "lru-cache";

/** What one broker has seen of a host's sender. Its fields are those of `SenderProgress`, which combines the views of all brokers. */
export interface SenderView {
  readonly sender: string;
  readonly witnesses: readonly string[];
  /** Whether the broker knows neither the host nor a witness, and has found the sender only by its name. */
  readonly isGuess: boolean;
  readonly quietMs: number;
  /** The time since the latest due time of any report. */
  readonly aheadMs: number;
  /** The time since the due time of the report that has recently lagged most; 0 if none has. */
  readonly laggingMs: number;
  readonly ownMs: number | undefined;
  readonly newestMs: number;
  readonly resumedMs: number;
}

/** The labels with which senders commonly name themselves. They tell apart senders that have one address. */
const senderLabels = ["prometheus", "site", "monitor", "cluster"];
const labelsLengthMax = 200;
/** How many of its last hosts a channel remembers. */
const channelHostsMax = 32;
/** How many witnesses a view names. */
const namedMax = 3;
/** A host that was last forwarded this many milliseconds before another is no witness for it. */
const witnessMs = 600_000;
/**
 * A lasting delay stops counting as lag. The usual delay grows by this share of the time that the timestamps advance, and adopts a delay
 * that two reports in a row have within `steadyMs`.
 */
const delayDrift = 0.05;
const steadyMs = 250;
/** A lag of less than this many intervals cannot make a report late. */
const lagIntervalsMin = 0.9;
/** Timestamps that advance by this many of their usual steps have a gap. */
const gapSteps = 1.5;
const never = Number.NEGATIVE_INFINITY;

/** A connection, or a single call: everything that arrives on it comes from one sender. Times are monotonic. */
class Channel {
  readonly name: string;
  link: SenderLink | undefined;
  arrivalMs: number = never;
  dueMs: number = never;
  /** The hosts of its last reports, as a ring. */
  readonly routes: Route[] = [];
  #next = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Whether a call seems to be of another sender: it has another name, or its host has the labels of only some of the other hosts. */
  isForeign(link: SenderLink, route: Route | undefined): boolean {
    if (link.name !== this.name) return true;
    if (route?.isWitness !== true) return false;
    const isAlike = (other: Route): boolean => other.labels === route.labels;
    const { routes } = this;
    return (
      routes.some((other) => other.isWitness && !isAlike(other)) &&
      routes.some((other) => other !== route && other.isWitness && isAlike(other))
    );
  }

  add(route: Route): void {
    if (this.routes.at(this.#next - 1) === route) return;
    this.routes[this.#next] = route;
    this.#next = (this.#next + 1) % channelHostsMax;
  }
}

/** How the reports of one host reach this broker. Times are monotonic, except for the timestamp. */
export class Route {
  readonly hostId: string;
  /** Whether the id is that of a real host. Every sender may report a `localhost` or a job of the same name. */
  isWitness = false;
  /** The sender's own labels, as they appear in its name. */
  labels = "";
  /** The channels of the last two reports, and the host that preceded the last one in its request. */
  channel: Channel | undefined;
  previous: Channel | undefined;
  mate: Route | undefined;
  timestampMs: number = never;
  arrivalMs: number = never;
  dueMs: number = never;
  /** The due time of the last sign of life, and that of the first report after the last gap. */
  aliveMs: number = never;
  resumedMs: number = never;
  usualDelayMs: number = Number.POSITIVE_INFINITY;
  usualStepMs = 0;

  constructor(hostId: string) {
    this.hostId = hostId;
  }

  get sender(): string {
    return `${this.channel?.name}${this.labels}`;
  }

  /** Takes the sender's labels from those that all series of a report share. */
  sawLabels(shared: ReadonlyMap<string, string>): void {
    const own = senderLabels.filter((name) => shared.has(name)).map((name) => `${name}=${shared.get(name)}`);
    this.labels = own.length === 0 ? "" : ` (${own.join(", ").slice(0, labelsLengthMax)})`;
  }

  /** Records that the last report was a sign of life. */
  lived(): void {
    this.aliveMs = this.dueMs;
  }

  /** Follows a report that is newer than the last. */
  advance(timestampMs: number, delayMs: number, arrivalMs: number): void {
    const stepMs = timestampMs - this.timestampMs;
    const isSteady = Math.abs(arrivalMs - this.arrivalMs - stepMs) < Math.min(steadyMs, delayDrift * stepMs);
    this.usualDelayMs = isSteady ? delayMs : Math.min(delayMs, this.usualDelayMs + delayDrift * stepMs);
    this.timestampMs = timestampMs;
    this.arrivalMs = arrivalMs;
    this.dueMs = arrivalMs - (delayMs - this.usualDelayMs);
    if (stepMs <= gapSteps * this.usualStepMs) this.usualStepMs = Math.max(stepMs, 0.95 * this.usualStepMs);
    else {
      this.resumedMs = this.dueMs;
      // One gap must not hide the next, so the usual step follows it slowly.
      this.usualStepMs = 1.2 * this.usualStepMs || (Number.isFinite(stepMs) ? stepMs : 0);
    }
  }
}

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
  /** For each name, the channel of the calls that have neither a second host nor an earlier call on their connection. */
  readonly #lone: LRUCache<string, Channel>;
  /** For each name, one host. After a restart of the brokers, a host that has not returned has no other witness. */
  readonly #named: LRUCache<string, Route>;

  constructor(deps: SenderLogDeps) {
    this.#deps = deps;
    const limit = { maxSize: deps.sendersMax, sizeCalculation: () => 1 };
    this.#lone = new LRUCache(limit);
    this.#named = new LRUCache(limit);
  }

  /**
   * Returns the channel of some reports.
   *
   * @param first - the host of the first one, if it has reported before
   */
  channelOf(link: SenderLink, first: Route | undefined, hasSeveralHosts: boolean): Channel {
    const { connection = link } = link;
    if (this.#channels.get(connection)?.isForeign(link, first)) this.#pooled.add(connection);
    // A scraper keeps reporting a dead host, so the hosts of one request suffice, and they are of one sender also on a pooled connection.
    const key = this.#pooled.has(connection) || (hasSeveralHosts && link.isScraper) ? link : connection;
    const channel = this.#channels.get(key) ?? new Channel(link.name);
    this.#channels.set(key, channel);
    channel.link ??= link;
    if (
      first === undefined ||
      hasSeveralHosts ||
      link.isStream ||
      channel.link !== link ||
      channel.routes.length > 0
    )
      return channel;
    const name = link.name + first.labels;
    if (!this.#lone.has(name)) this.#lone.set(name, new Channel(link.name));
    return this.#lone.get(name)!;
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
    route.advance(knownMs, atMs - knownMs, arrivalMs);
    route.previous = route.channel;
    route.channel = channel;
    if (mate !== route) route.mate = mate;
    channel.dueMs = Math.max(channel.dueMs, route.dueMs);
    channel.add(route);
  }

  /** Returns the name of a host's sender; undefined unless that forwards other hosts too. */
  senderOf(route: Route): string | undefined {
    if (witnessesOf(route).next().done === true) return undefined;
    this.#named.set(route.sender, route);
    return route.sender;
  }

  /** Returns what this broker has seen of a host's sender; undefined if it has seen nothing. */
  viewOf({ key, sender, intervalMs, witnesses: hinted }: SenderQuestion): SenderView | undefined {
    const { now, monotonicNow, routeOf } = this.#deps;
    const heard = routeOf(key);
    const own = heard?.channel === undefined ? undefined : heard;
    const name = own?.sender ?? sender;
    const hints = hinted.flatMap((id) => routeOf(id) ?? []).filter((route) => route.sender === name);
    const first = own ?? hints[0] ?? this.#named.get(sender);
    if (first?.channel === undefined) return undefined;
    const all = withWitnesses([first, ...hints]);
    const channels = [
      first.channel,
      ...(first.previous?.name === first.channel.name ? [first.previous] : []),
    ];
    const nowMs = monotonicNow();
    const ageOf = (times: readonly number[]): number => nowMs - Math.max(...times);
    const lagOf = ({ arrivalMs, dueMs }: Route): number => arrivalMs - dueMs;
    const [lagging] = all
      .filter(
        (route) => route.arrivalMs >= nowMs - 2 * intervalMs && lagOf(route) >= lagIntervalsMin * intervalMs,
      )
      .sort((a, b) => lagOf(b) - lagOf(a));
    return {
      sender: first.sender,
      witnesses: all.flatMap((route) => (route === own ? [] : route.hostId)).slice(0, namedMax),
      isGuess: own === undefined && hints.length === 0,
      quietMs: ageOf([...all, ...channels].map(({ arrivalMs }) => arrivalMs)),
      aheadMs: ageOf([...all, ...channels].map(({ dueMs }) => dueMs)),
      laggingMs: lagging === undefined ? 0 : nowMs - lagging.dueMs,
      ownMs: own === undefined || own.aliveMs === never ? undefined : nowMs - own.aliveMs,
      newestMs: now() - Math.max(...all.map(({ timestampMs }) => timestampMs)),
      // A broker that gets only some of the requests cannot rule out a gap.
      resumedMs: first.usualStepMs > gapSteps * intervalMs ? 0 : ageOf(all.map(({ resumedMs }) => resumedMs)),
    };
  }
}

/** Adds the witnesses of some hosts, and theirs while there are few, because a single request may have only a few hosts. */
function withWitnesses(routes: readonly Route[]): Route[] {
  const all = new Set(routes);
  // The loop also visits the routes that it adds.
  for (const route of all) {
    for (const witness of witnessesOf(route)) all.add(witness);
    if (all.size >= channelHostsMax) break;
  }
  return [...all];
}

/** Yields the other hosts that have shared a channel with this one, and still come from a sender of the same name. Some come twice. */
function* witnessesOf(route: Route): Generator<Route> {
  const { channel, previous, mate, arrivalMs } = route;
  for (const routes of [mate && [mate], channel?.routes, previous === channel ? [] : previous?.routes])
    for (const other of routes ?? []) {
      const isCurrent = other.channel?.name === channel?.name && other.arrivalMs >= arrivalMs - witnessMs;
      if (other !== route && other.isWitness && isCurrent) yield other;
    }
}
