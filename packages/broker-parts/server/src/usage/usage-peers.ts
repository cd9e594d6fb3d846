import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Client, ConnectRouter } from "@connectrpc/connect";
import { ConnectError } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import { type ListUsageResponseSchema, UsagePeerService } from "@mon/proto/internal";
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
import { decodeSamples } from "@mon/store";
import { encodeSamples, type HostUsage, type SeriesUsage, type UsageSelector } from "@mon/store/internal";
import type { LimitedHostFacts } from "../health/facts.ts";

/** What usage needs of the cluster that the broker is a member of. */
export interface UsageCluster extends PeerCluster<typeof UsagePeerService> {
  readonly state: Pick<ClusterState, "members" | "ring" | "scope">;
}

/** The local data with which a broker answers other members. */
export interface OwnUsage {
  usage(selector: UsageSelector): AsyncIterable<HostUsage>;
  limitedHosts(): Promise<readonly LimitedHostFacts[]>;
}

/** Maximum number of series per message, and maximum total length of their labels. */
const messageMax = { series: 2_000, length: 200_000 } as const;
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

  /** The usage of each other member that has a store of its own. A failure becomes an entry of `missing`. */
  usage(selector: UsageSelector): AsyncIterable<HostUsage>[] {
    return this.#cluster.state.scope === "local"
      ? this.#peers.others().map((id) => this.#usageOf(id, selector))
      : [];
  }

  /** Lists the limited hosts of the other members. Never rejects: unreachable members are skipped. */
  async limitedHosts(): Promise<LimitedHostFacts[]> {
    const { responses } = await callPeers(this.#peers, limitedCall, (peer, { nodeId, options }) =>
      peer.listLimitedHosts({ nodeId }, options),
    );
    return responses.flatMap(({ hosts }) => hosts);
  }

  async *#usageOf(id: string, { matchers, atMs, signal }: UsageSelector): AsyncGenerator<HostUsage> {
    const request = { nodeId: this.#cluster.nodeId, matchers: matcherMessages(matchers), atMs: BigInt(atMs) };
    let host: (HostUsage & { readonly series: SeriesUsage[] }) | undefined;
    try {
      for await (const part of this.#peers.peerOf(id).listUsage(request, signal && { signal })) {
        if (host?.hostId !== part.hostId) {
          if (host !== undefined) yield host;
          host = {
            hostId: part.hostId,
            series: [],
            recentMs: part.recentMs,
            missing: part.missing.map((reason) => `${id}: ${reason}`),
          };
        }
        for (const { name, labels, kind, value: i } of part.series.length === 0
          ? []
          : decodeSamples(part.series)) {
          host.series.push({
            series: { name, labels, kind },
            bytes: part.bytes[i]!,
            recentSamples: part.recentSamples[i]!,
            hasToday: part.today[i]!,
            hasYesterday: part.yesterday[i]!,
            packedBytes: part.packedBytes[i],
            packedMs: part.packedMs[i],
            firstMs: part.firstMs[i],
            lastMs: part.lastMs[i],
          });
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
    async *listUsage({ matchers, atMs }, context) {
      const selector = { matchers: matchersOf(matchers), atMs: Number(atMs), signal: context.signal };
      for await (const host of own.usage(selector)) yield* messagesOf(host);
    },
    async listLimitedHosts() {
      return { hosts: [...(await own.limitedHosts())] };
    },
  });
}

function* messagesOf({
  hostId,
  series,
  recentMs,
  missing,
}: HostUsage): Generator<MessageInitShape<typeof ListUsageResponseSchema>> {
  let end = 0;
  do {
    const start = end;
    for (
      let length = 0;
      end < series.length && end - start < messageMax.series && length < messageMax.length;
      end++
    ) {
      const { name, labels } = series[end]!.series;
      length += labels.reduce((sum, label) => sum + label.name.length + label.value.length, name.length);
    }
    const rows = series.slice(start, end);
    yield {
      hostId,
      series: encodeSamples(rows.map((row, value) => ({ ...row.series, value, flags: 0 }))),
      bytes: rows.map((row) => row.bytes),
      recentSamples: rows.map((row) => row.recentSamples),
      today: rows.map((row) => row.hasToday),
      yesterday: rows.map((row) => row.hasYesterday),
      packedBytes: rows.map((row) => row.packedBytes ?? 0),
      packedMs: rows.map((row) => row.packedMs ?? 0),
      firstMs: rows.map((row) => row.firstMs ?? Number.POSITIVE_INFINITY),
      lastMs: rows.map((row) => row.lastMs ?? Number.NEGATIVE_INFINITY),
      recentMs,
      missing: [...missing],
    };
  } while (end < series.length);
}
