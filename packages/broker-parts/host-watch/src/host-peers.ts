import { Code, ConnectError } from "@connectrpc/connect";
import { type ClusterState, ringOf } from "@mon/cluster";
import type { HashRing } from "@mon/hashring";
import type { Confirmer, Host } from "@mon/hostmgr/hosts";
import { HostState } from "@mon/proto";
import type { HostPeerClient } from "./host-cluster.ts";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";
import {
  activityOf,
  eventMessage,
  type HostActivity,
  hostOfAnswer,
  outcomeOf,
} from "./host-event-message.ts";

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

/**
 * Divides the watching of hosts between the brokers of a cluster, and calls the other brokers. A host is watched by the owner
 * of its key on the ring; unlike the keys of samples, this key does not include the time. The hosts of members that are down or
 * leaving move to the others. Members and ring are replicated through Raft, so two brokers claim the same host only while one
 * of them lags behind.
 */
export class HostPeers implements Confirmer {
  readonly #deps: HostPeersDeps;
  #ring: HashRing | undefined;

  constructor(deps: HostPeersDeps) {
    this.#deps = deps;
  }

  /**
   * Updates the ring from the cluster's state.
   *
   * @returns whether the owners of hosts may have changed
   */
  follow({ ring, members }: ClusterState): boolean {
    const active = ring.members.filter(({ id }) => members.get(id)?.state === "active");
    const next = active.length === 0 ? undefined : ringOf({ ...ring, members: active });
    const isSame = next?.fingerprint === this.#ring?.fingerprint;
    this.#ring = next;
    return !isSame;
  }

  /** Undefined while no member is active. */
  ownerOf(key: string): string | undefined {
    return this.#ring?.owner(key);
  }

  /** The other brokers that watch hosts, by id. */
  get others(): readonly string[] {
    const ids = this.#ring?.members.map(({ id }) => id) ?? [];
    return ids.filter((id) => id !== this.#deps.nodeId);
  }

  /** Whether all other brokers are reachable. Hosts may be reporting to any of them. */
  get isConnected(): boolean {
    try {
      for (const id of this.others) this.#deps.hostPeerOf(id);
      return true;
    } catch {
      return false;
    }
  }

  /** Sends events to another broker. @throws {ConnectError} when their outcomes are not known */
  async send(nodeId: string, events: readonly HostEvent[]): Promise<readonly HostEventOutcome[]> {
    const { nodeId: self, hostPeerOf, now } = this.#deps;
    const request = { nodeId: self, words: events.map(eventMessage), timeMs: BigInt(now()) };
    const { fates } = await hostPeerOf(nodeId).tellOfHosts(request, { timeoutMs: callTimeoutMs });
    return fates.map(outcomeOf);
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
    const ask = async (owner: string, all: readonly string[]): Promise<void> => {
      const client = this.#deps.hostPeerOf(owner);
      for (let at = 0; at < all.length; at += activityPerRequest) {
        const request = {
          nodeId: this.#deps.nodeId,
          keys: all.slice(at, at + activityPerRequest),
          withStrips,
        };
        const { hosts } = await client.askForSigns(request, { timeoutMs: activityTimeoutMs });
        for (const host of hosts) activity.set(host.key, activityOf(host));
      }
    };
    const byOwner = Map.groupBy(keys, (key) => this.ownerOf(key) ?? "");
    await Promise.allSettled([...byOwner].map(([owner, all]) => ask(owner, all)));
    return activity;
  }

  /**
   * Asks all other brokers whether a host is alive, since its heartbeats may reach any of them. It is down when at least one
   * finds it down, none finds it up, and all answer; a broker that cannot tell does not count.
   */
  async confirm(key: string, signal: AbortSignal): Promise<"down" | "up" | "unknown"> {
    const { nodeId, hostPeerOf } = this.#deps;
    const options = { timeoutMs: lookTimeoutMs, signal };
    const states = await Promise.all(
      this.others.map(async (id) => {
        try {
          return (await hostPeerOf(id).lookAtHost({ nodeId, key }, options)).state;
        } catch {
          return undefined;
        }
      }),
    );
    if (states.includes(HostState.HEALTHY)) return "up";
    return states.includes(HostState.DOWN) && !states.includes(undefined) ? "down" : "unknown";
  }
}
