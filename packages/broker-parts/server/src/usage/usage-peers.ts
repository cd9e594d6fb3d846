import type { Client, ConnectRouter } from "@connectrpc/connect";
import { ConnectError } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import { UsagePeerService } from "@mon/proto/internal";
import {
  callPeers,
  type MemberGate,
  matcherMessages,
  matchersOf,
  type PeerCluster,
  type Peers,
  peersOf,
  servePeers,
} from "@mon/rpc";
import { type HostDivision, type HostUsage, hostsToList, type UsageSelector } from "@mon/store/internal";
import type { LimitedHostFacts } from "../health/facts.ts";
import { hostsOfMessage, packedUsageMessages, usageMessages } from "./usage-messages.ts";

/** What usage needs of the cluster that the broker is a member of. */
export interface UsageCluster extends PeerCluster<typeof UsagePeerService> {
  readonly state: Pick<ClusterState, "members" | "ring" | "scope">;
}

/** The local data with which a broker answers other members. */
export interface OwnUsage {
  usage(selector: UsageSelector): AsyncIterable<HostUsage>;
  limitedHosts(): Promise<readonly LimitedHostFacts[]>;
}

/** The timeout is short because the status must be available even if a member does not respond. */
const limitedCall = { timeoutMs: 1_500 } as const;

/** Asks the other members about their stores, and about the series that they have rejected. */
export class UsagePeers {
  readonly #cluster: UsageCluster;
  readonly #peers: Peers<Client<typeof UsagePeerService>>;

  constructor(cluster: UsageCluster) {
    this.#cluster = cluster;
    this.#peers = peersOf(cluster, UsagePeerService);
  }

  /** How many stores have each sample. */
  get copies(): number {
    const { scope, ring } = this.#cluster.state;
    return scope === "local"
      ? Math.max(1, Math.min(ring.parameters.replicationFactor, ring.members.length))
      : 1;
  }

  /**
   * The usage of this broker's store, and of each other member that has one of its own. A failure becomes an entry of `missing`.
   *
   * @param division - limits the hosts of each member
   */
  usage(
    own: OwnUsage,
    selector: UsageSelector,
    division: HostDivision | undefined,
  ): AsyncIterable<HostUsage>[] {
    const { nodeId, state } = this.#cluster;
    return [nodeId, ...(state.scope === "local" ? this.#peers.others() : [])].flatMap((id) => {
      const hostIds = division && hostsToList(division, id);
      if (hostIds?.length === 0) return [];
      const wanted = { ...selector, ...(hostIds && { hostIds }) };
      return id === nodeId ? own.usage(wanted) : this.#usageOf(id, wanted);
    });
  }

  /** Lists the limited hosts of the other members. Never rejects: unreachable members are skipped. */
  async limitedHosts(): Promise<LimitedHostFacts[]> {
    const { responses } = await callPeers(this.#peers, limitedCall, (peer, { nodeId, options }) =>
      peer.listLimitedHosts({ nodeId }, options),
    );
    return responses.flatMap(({ hosts }) => hosts);
  }

  async *#usageOf(id: string, { hostIds, matchers, atMs, signal }: UsageSelector): AsyncGenerator<HostUsage> {
    const { nodeId } = this.#cluster;
    const request = {
      nodeId,
      matchers: matcherMessages(matchers),
      atMs: BigInt(atMs),
      acceptsPacked: true,
      hosts: [...(hostIds ?? [])],
    };
    let host: ReturnType<typeof hostsOfMessage>[number] | undefined;
    try {
      for await (const message of this.#peers.peerOf(id).listUsage(request, signal && { signal })) {
        for (const part of hostsOfMessage(message)) {
          if (host?.hostId === part.hostId) {
            host.series.push(...part.series);
            continue;
          }
          if (host !== undefined) yield host;
          host = { ...part, missing: part.missing.map((reason) => `${id}: ${reason}`) };
        }
      }
      if (host !== undefined) yield host;
    } catch (error) {
      signal?.throwIfAborted();
      const cause = ConnectError.from(error).rawMessage;
      yield { hostId: "", series: [], recentMs: 0, missing: [`the store of ${id} is not counted: ${cause}`] };
    }
  }
}

/** Adds the service to the peer port. */
export function addUsagePeerService(router: ConnectRouter, gate: MemberGate, own: OwnUsage): void {
  servePeers(router, gate, UsagePeerService, {
    async *listUsage({ hosts, matchers, atMs, acceptsPacked }, context) {
      const selector = {
        ...(hosts.length > 0 && { hostIds: hosts }),
        matchers: matchersOf(matchers),
        atMs: Number(atMs),
        signal: context.signal,
      };
      yield* (acceptsPacked ? packedUsageMessages : usageMessages)(own.usage(selector));
    },
    async listLimitedHosts() {
      return { hosts: [...(await own.limitedHosts())] };
    },
  });
}
