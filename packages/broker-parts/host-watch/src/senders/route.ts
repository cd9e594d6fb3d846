import type { SenderLink } from "@mon/intake";

/** The labels with which senders commonly name themselves. They tell apart senders that have one address. */
const senderLabels = ["prometheus", "site", "monitor", "cluster"];
const labelsLengthMax = 200;
/** How many of its last hosts a channel remembers. */
export const channelHostsMax = 32;
/**
 * A lasting delay stops counting as lag. The usual delay grows by this share of the time that the timestamps advance, and adopts a delay
 * that two reports in a row have within `steadyMs`.
 */
const delayDrift = 0.05;
const steadyMs = 250;
/** Timestamps that advance by this many of their usual steps have a gap. */
export const gapSteps = 1.5;
/** A host that was last forwarded this many milliseconds before another is no witness for it. */
export const witnessMs = 600_000;
const never = Number.NEGATIVE_INFINITY;

/** A connection, or a single call: everything that arrives on it comes from one sender. Times are monotonic. */
export class Channel {
  readonly name: string;
  /** What its calls have in common: they are one call or on one connection, have one name, or are parts that have named the same hosts. */
  readonly kind: "own" | "name" | "hosts";
  link: SenderLink | undefined;
  arrivalMs: number = never;
  dueMs: number = never;
  /** The hosts of its last reports, as a ring. */
  readonly routes: Route[] = [];
  /** Hosts of the same sender whose reports other brokers may get. */
  hostIds: readonly string[] | undefined;
  #next = 0;

  constructor(name: string, kind: Channel["kind"] = "own") {
    this.name = name;
    this.kind = kind;
  }

  /** Whether a host has the labels of only some of the other hosts, so that it seems to be of another sender. */
  isForeign(route: Route | undefined): boolean {
    if (route?.isWitness !== true) return false;
    const isAlike = (other: Route): boolean => other.labels.text === route.labels.text;
    const { routes } = this;
    return (
      routes.some((other) => other.isWitness && !isAlike(other)) &&
      routes.some((other) => other !== route && other.isWitness && isAlike(other))
    );
  }

  add(route: Route): void {
    if (this.routes[(this.#next || this.routes.length || 1) - 1] === route) return;
    this.routes[this.#next] = route;
    this.#next = (this.#next + 1) % channelHostsMax;
  }
}

/** A sender's own labels. Hosts with the same labels share this object, and the sender's name with it. */
export class SenderLabels {
  /** The labels as they appear in the name. */
  readonly text: string;
  #channelName: string | undefined;
  #name = "";

  constructor(text: string) {
    this.text = text;
  }

  /** Returns the name of the sender on a channel. */
  nameOn(channel: Channel | undefined): string {
    if (channel?.name !== this.#channelName) this.#name = `${channel?.name}${this.text}`;
    this.#channelName = channel?.name;
    return this.#name;
  }
}

export const noLabels: SenderLabels = new SenderLabels("");
const labelsOfSeries = new WeakMap<ReadonlyMap<string, string>, SenderLabels>();

/** Returns the sender's labels among those that all series of a report share. */
export function senderLabelsOf(shared: ReadonlyMap<string, string>): SenderLabels {
  const known = labelsOfSeries.get(shared);
  if (known !== undefined) return known;
  const own = senderLabels.filter((name) => shared.has(name)).map((name) => `${name}=${shared.get(name)}`);
  const labels =
    own.length === 0 ? noLabels : new SenderLabels(` (${own.join(", ").slice(0, labelsLengthMax)})`);
  labelsOfSeries.set(shared, labels);
  return labels;
}

/** The times of a route. They are monotonic, except for the timestamp. */
export interface RouteNumbers {
  timestampMs: number;
  arrivalMs: number;
  dueMs: number;
  /** The due time of the last sign of life, and that of the first report after the last gap. */
  aliveMs: number;
  resumedMs: number;
  usualDelayMs: number;
  usualStepMs: number;
}

/** The times of a new route. */
export const routeNumbers: RouteNumbers = {
  timestampMs: never,
  arrivalMs: never,
  dueMs: never,
  aliveMs: never,
  resumedMs: never,
  usualDelayMs: Number.POSITIVE_INFINITY,
  usualStepMs: 0,
};

/** How the reports of one host reach this broker. */
export interface Route extends RouteNumbers {
  readonly hostId: string;
  /** Whether the id is that of a real host. Every sender may report a `localhost` or a job of the same name. */
  readonly isWitness: boolean;
  /** Whether it has had an `up`. Its sender then keeps reporting it when it is dead. */
  readonly isScraped: boolean;
  readonly labels: SenderLabels;
  /** The channels of the last two reports. There is none until a report has come by a call that may carry other hosts. */
  channel: Channel | undefined;
  previous: Channel | undefined;
  /** The host that preceded the last report in its request. */
  mate: Route | undefined;
}

export function senderNameOf({ labels, channel }: Route): string {
  return labels.nameOn(channel);
}

/** Follows a report that is newer than the last. */
export function advanceRoute(route: Route, timestampMs: number, delayMs: number, arrivalMs: number): void {
  const stepMs = timestampMs - route.timestampMs;
  const isSteady = Math.abs(arrivalMs - route.arrivalMs - stepMs) < Math.min(steadyMs, delayDrift * stepMs);
  route.usualDelayMs = isSteady ? delayMs : Math.min(delayMs, route.usualDelayMs + delayDrift * stepMs);
  route.timestampMs = timestampMs;
  route.arrivalMs = arrivalMs;
  route.dueMs = arrivalMs - (delayMs - route.usualDelayMs);
  if (stepMs <= gapSteps * route.usualStepMs) route.usualStepMs = Math.max(stepMs, 0.95 * route.usualStepMs);
  else {
    route.resumedMs = route.dueMs;
    // One gap must not hide the next, so the usual step follows it slowly.
    route.usualStepMs = 1.2 * route.usualStepMs || (Number.isFinite(stepMs) ? stepMs : 0);
  }
}
