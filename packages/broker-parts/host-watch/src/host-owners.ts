import { setImmediate } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Host } from "@mon/hostmgr/hosts";
import { Recurring } from "@mon/runtime";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";
import type { HostActivity } from "./host-event-message.ts";
import { HostOutbox } from "./host-outbox.ts";
import type { HostPeers } from "./host-peers.ts";

/** Dependencies of {@link HostOwners}. */
export interface HostOwnersDeps {
  readonly nodeId: string;
  /** The other brokers; undefined for a standalone broker, which owns all hosts. */
  readonly peers: HostPeers | undefined;
  /** Applies an event on this broker. */
  readonly apply: (event: HostEvent) => HostEventOutcome;
  /** Applies an event at once, and resolves when it may be acknowledged. */
  readonly accept: (event: HostEvent) => Promise<HostEventOutcome>;
  /** A host as this broker knows it. */
  readonly host: (key: string) => Host | undefined;
  readonly now: () => number;
  /** How often pending events are sent to other brokers, in milliseconds. */
  readonly sendEveryMs: number;
}

/** Connect reports a connection that was reset as ABORTED or CANCELED. */
const unansweredCodes: readonly Code[] = [
  Code.Unavailable,
  Code.DeadlineExceeded,
  Code.Aborted,
  Code.Canceled,
];

/** Routes events and lookups to a host's owner, the broker that watches it. The owner may be this broker. */
export class HostOwners {
  readonly #deps: HostOwnersDeps;
  readonly #outbox: HostOutbox;
  #flushing: Recurring;
  #sendEveryMs: number;
  #isRunning = false;

  constructor(deps: HostOwnersDeps) {
    this.#deps = deps;
    this.#outbox = new HostOutbox({
      ownerOf: (key) => this.ownerOf(key),
      send: (owner, events) => this.#send(owner, events),
      now: deps.now,
    });
    this.#flushing = new Recurring(() => this.#outbox.flush(), deps.sendEveryMs);
    this.#sendEveryMs = deps.sendEveryMs;
  }

  setSendEveryMs(sendEveryMs: number): void {
    if (sendEveryMs === this.#sendEveryMs) return;
    this.#sendEveryMs = sendEveryMs;
    const stopped = this.#flushing.stop();
    this.#flushing = new Recurring(() => stopped.then(() => this.#outbox.flush()), sendEveryMs);
    if (this.#isRunning) this.#flushing.wake();
  }

  start(): void {
    this.#isRunning = true;
    this.#flushing.wake();
  }

  /** Stops sending, and drops pending events. Idempotent. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#flushing.stop();
  }

  /** Returns the broker that is responsible for a host key, whether or not the host exists; undefined while there is none. */
  ownerOf(key: string): string | undefined {
    const { peers, nodeId } = this.#deps;
    return peers === undefined ? nodeId : peers.ownerOf(key);
  }

  /** Delivers an event to the host's owner: at once if that is this broker, otherwise with the next flush. Never waits. */
  post(event: HostEvent): void {
    if (this.#isRemote(event.key) || this.#deps.apply(event) === "not owner") this.enqueue(event);
  }

  /**
   * Delivers an event with the next flush, even to this broker. Use it for bulk events, which would otherwise block the event
   * loop.
   */
  enqueue(event: HostEvent): void {
    this.#outbox.add(event);
  }

  /**
   * Sends an event to the host's owner, and waits for the outcome.
   *
   * @returns whether the owner applied it
   * @throws {ConnectError} UNAVAILABLE when the owner does not answer, or cannot replicate a requested change
   */
  async send(event: HostEvent): Promise<boolean> {
    const owner = this.ownerOf(event.key);
    const [outcome] = owner === undefined ? [] : await askOwner(owner, this.#send(owner, [event]));
    if (outcome === "applied" || outcome === "refused") return outcome === "applied";
    if (outcome === "unreplicated") {
      const problem = `the change of host ${event.key} could not be replicated`;
      const effect = `it applies only on broker ${owner} for now, and may be lost`;
      const remedy = "repeat it when a majority of the brokers is reachable and can write to disk";
      throw new ConnectError(`${problem}: ${effect}; ${remedy}`, Code.Unavailable);
    }
    throw new ConnectError("the host is moving to another broker: try again in a second", Code.Unavailable);
  }

  /**
   * Fetches a host from its owner. If the owner does not respond, this falls back to this broker's copy.
   *
   * @throws {ConnectError} UNAVAILABLE when the owner does not answer and this broker does not know the host
   */
  async find(key: string): Promise<Host | undefined> {
    const { peers, host } = this.#deps;
    const owner = this.ownerOf(key);
    const known = host(key);
    if (peers === undefined || owner === undefined || !this.#isRemote(key)) return known;
    try {
      return await askOwner(owner, peers.find(owner, key));
    } catch (error) {
      if (known === undefined) throw error;
      return known;
    }
  }

  /** Returns the last activity of hosts, by key. Hosts whose owner does not respond within a second are left out. */
  async activityOf(keys: readonly string[], withStrips: boolean): Promise<ReadonlyMap<string, HostActivity>> {
    const { peers, host } = this.#deps;
    const remote = keys.filter((key) => this.#isRemote(key));
    const activity = new Map(await peers?.activityOf(remote, withStrips));
    for (const key of keys) {
      const own = this.#isRemote(key) ? undefined : host(key);
      if (own !== undefined) activity.set(key, own);
    }
    return activity;
  }

  #isRemote(key: string): boolean {
    return this.ownerOf(key) !== this.#deps.nodeId;
  }

  async #send(owner: string, events: readonly HostEvent[]): Promise<readonly HostEventOutcome[]> {
    const { nodeId, peers, accept } = this.#deps;
    if (owner !== nodeId && peers !== undefined) return await peers.send(owner, events);
    // Lets the event loop run between two batches.
    if (events.length > 1) await setImmediate();
    return await Promise.all(events.map(accept));
  }
}

/** Awaits a call to a host's owner. A bare connection error or timeout would read as a failure of the user's own connection. */
async function askOwner<T>(owner: string, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof ConnectError && unansweredCodes.includes(error.code))) throw error;
    const remedy = "try again when it is back, or when another broker has taken over";
    const message = `broker ${owner}, which watches this host, does not respond (${error.rawMessage}): ${remedy}`;
    throw new ConnectError(message, Code.Unavailable, undefined, undefined, error);
  }
}
