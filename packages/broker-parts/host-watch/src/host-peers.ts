import { Code, ConnectError } from "@connectrpc/connect";
import { agreedCommandVersion, type ClusterState, ringOf, safeDefaultsSince } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";
import type { Host } from "@mon/hostmgr/hosts";
import type { Confirmer, PeerCounts } from "@mon/hostmgr/internal";
import { HostState } from "@mon/proto";
import { callPeers, type Peers } from "@mon/rpc";
import type { HostPeerClient } from "./host-cluster.ts";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";
import {
  activityOf,
  eventMessage,
  type HostActivity,
  hostOfAnswer,
  outcomeOf,
} from "./host-event-message.ts";
import { packEvents } from "./host-event-rows.ts";

/** Dependencies of {@link HostPeers}. */
export interface HostPeersDeps {
  readonly nodeId: string;
  /** The host service of a member. @throws {ConnectError} UNAVAILABLE at once while the member sends no heartbeats */
  readonly hostPeerOf: (nodeId: string) => HostPeerClient;
  readonly now: () => number;
}

const callTimeoutMs = 5_000;
/** This timeout is longer because the other broker runs the host's checks before it responds. */
const lookTimeoutMs = 8_000;
/** This timeout is shorter because a list of hosts can be shown without their activity. */
const activityTimeoutMs = 1_000;
/** Maximum number of hosts in one request for activity. */
const activityPerRequest = 250;
/** A peer counts as lost when it was unreachable at this many polls in a row. A stall of this broker counts as one poll. */
const lostPolls = 10;
/** After this many polls, senders are assumed to have left a member that is marked as down. */
const abandonedPolls = 300;

/**
 * Divides the watching of hosts between the brokers of a cluster, and calls the other brokers. A host is watched by the owner
 * of its key on the ring; unlike the keys of samples, this key does not include the time. The hosts of members that are down or
 * leaving move to the others. Members and ring are replicated through Raft, so two brokers claim the same host only while one
 * of them lags behind.
 *
 * A cluster cannot mark members as down without a majority, and never marks more than a third of them (R35). In those cases each broker
 * leaves its lost peers out of the ring itself. Their hosts would otherwise keep their last state.
 */
export class HostPeers implements Confirmer {
  readonly #deps: HostPeersDeps;
  readonly #peers: Peers<HostPeerClient>;
  #state: ClusterState | undefined;
  #ring: HashRing | undefined;
  #others: readonly string[] = [];
  /** For each member that is marked as down, the number of polls since then. */
  #downPolls = new Map<string, number>();
  /** For each peer, the number of consecutive polls at which it was unreachable. */
  #missedPolls = new Map<string, number>();
  #substituted: readonly string[] = [];

  constructor(deps: HostPeersDeps) {
    this.#deps = deps;
    this.#peers = { nodeId: deps.nodeId, others: () => this.#others, peerOf: deps.hostPeerOf };
  }

  /**
   * Updates the ring from the cluster's state.
   *
   * @returns whether the owners of hosts may have changed
   */
  follow(state: ClusterState): boolean {
    const { ring, members } = state;
    const all = ring.members.filter(({ id }) => members.get(id)?.state === "active");
    this.#state = state;
    this.#others = all.map(({ id }) => id).filter((id) => id !== this.#deps.nodeId);
    const down = ring.members.filter(({ id }) => members.get(id)?.state === "down");
    this.#downPolls = new Map(down.map(({ id }) => [id, this.#downPolls.get(id) ?? 0]));
    this.#substituted = this.#toSubstitute(state);
    const active = all.filter(({ id }) => !this.#substituted.includes(id));
    const next = active.length === 0 ? undefined : ringOf({ ...ring, members: active });
    const isSame = next?.fingerprint === this.#ring?.fingerprint;
    this.#ring = next;
    return !isSame;
  }

  /** Checks which peers are reachable. Call it every second. @returns whether the owners of hosts may have changed */
  poll(): boolean {
    const unreachable = this.#others.filter((id) => !this.#isReachable(id));
    this.#missedPolls = new Map(unreachable.map((id) => [id, (this.#missedPolls.get(id) ?? 0) + 1]));
    for (const [id, polls] of this.#downPolls) this.#downPolls.set(id, polls + 1);
    const state = this.#state;
    return (
      state !== undefined &&
      this.#toSubstitute(state).join() !== this.#substituted.join() &&
      this.follow(state)
    );
  }

  /** The lost peers whose hosts the reachable brokers watch, although the cluster has not marked those peers as down. */
  get substituted(): readonly string[] {
    return this.#substituted;
  }

  #toSubstitute({ ring: { members } }: ClusterState): readonly string[] {
    const lost = this.#others.filter((id) => this.#isLost(id));
    const remaining = 1 + this.#others.length - lost.length;
    return members.length - remaining > members.length / 3 ? lost : [];
  }

  /** Whether no member runs 0.5.0. */
  get areUpgraded(): boolean {
    return this.#state !== undefined && agreedCommandVersion(this.#state) >= safeDefaultsSince;
  }

  /** Undefined while no member is active. */
  ownerOf(key: string): string | undefined {
    return this.#ring?.owner(key);
  }

  /** The other brokers that watch hosts, by id. */
  get others(): readonly string[] {
    return this.#others;
  }

  /** How many of the other brokers are reachable. Hosts may be reporting to any of them, even to one that has just gone down. */
  get counts(): PeerCounts {
    const reachable = this.#others.filter((id) => this.#isReachable(id)).length;
    const down = [...this.#downPolls.values()].filter((polls) => polls < abandonedPolls).length;
    return { all: this.#others.length + down, reachable };
  }

  /** Whether no other broker has been reachable for some seconds. */
  get areAllLost(): boolean {
    return this.#others.every((id) => this.#isLost(id));
  }

  #isLost(nodeId: string): boolean {
    return (this.#missedPolls.get(nodeId) ?? 0) >= lostPolls;
  }

  #isReachable(nodeId: string): boolean {
    try {
      this.#deps.hostPeerOf(nodeId);
      return true;
    } catch {
      return false;
    }
  }

  /** Sends events to another broker. @throws {ConnectError} when their outcomes are not known */
  async send(nodeId: string, events: readonly HostEvent[]): Promise<readonly HostEventOutcome[]> {
    const { nodeId: self, hostPeerOf, now } = this.#deps;
    const packed = this.areUpgraded ? packEvents(events) : { words: events.map(eventMessage) };
    const request = { nodeId: self, ...packed, timeMs: BigInt(now()) };
    const { fates, unreplicated } = await hostPeerOf(nodeId).tellOfHosts(request, {
      timeoutMs: callTimeoutMs,
    });
    return fates.map((fate, index) => (unreplicated.includes(index) ? "unreplicated" : outcomeOf(fate)));
  }

  /**
   * Fetches a host from another broker, or returns undefined if it is unknown there.
   *
   * @throws {ConnectError} if that broker does not respond
   */
  async find(nodeId: string, key: string): Promise<Host | undefined> {
    try {
      const request = { nodeId: this.#deps.nodeId, key };
      return hostOfAnswer(
        await this.#deps.hostPeerOf(nodeId).askForHost(request, { timeoutMs: callTimeoutMs }),
      );
    } catch (thrown) {
      const error = ConnectError.from(thrown);
      if (error.code === Code.NotFound) return undefined;
      throw error;
    }
  }

  /** Returns the last activity of other brokers' hosts, by key. Brokers that do not respond within a second are left out. */
  async activityOf(keys: readonly string[], withStrips: boolean): Promise<ReadonlyMap<string, HostActivity>> {
    const activity = new Map<string, HostActivity>();
    const byOwner = Map.groupBy(keys, (key) => this.ownerOf(key) ?? "");
    const call = { ids: [...byOwner.keys()], timeoutMs: activityTimeoutMs };
    await callPeers(this.#peers, call, async (peer, { nodeId, peerId, options }) => {
      const all = byOwner.get(peerId)!;
      for (let at = 0; at < all.length; at += activityPerRequest) {
        const request = { nodeId, keys: all.slice(at, at + activityPerRequest), withStrips };
        const { hosts } = await peer.askForSigns(request, options);
        for (const host of hosts) activity.set(host.key, activityOf(host));
      }
    });
    return activity;
  }

  /**
   * Asks all other brokers to run the checks of a host that does not respond to this one. It is down when at least one
   * finds it down, none finds it up, and all answer; a broker that cannot tell does not count.
   */
  async confirm(key: string, signal: AbortSignal): Promise<"down" | "up" | "unknown"> {
    const call = { timeoutMs: lookTimeoutMs, signal };
    const { responses, failures } = await callPeers(this.#peers, call, (peer, { nodeId, options }) =>
      peer.lookAtHost({ nodeId, key }, options),
    );
    const states = responses.map(({ state }) => state);
    if (states.includes(HostState.HEALTHY)) return "up";
    return states.includes(HostState.DOWN) && failures.length === 0 ? "down" : "unknown";
  }
}
