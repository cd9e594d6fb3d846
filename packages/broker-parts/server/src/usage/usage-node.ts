import type { ConnectRouter, ServiceImpl } from "@connectrpc/connect";
import type { UsageService } from "@mon/proto";
import type { MemberGate } from "@mon/rpc";
import { connectionKey } from "@mon/rpc";
import type { UsageReader } from "@mon/store/internal";
import type { LimitedHostFacts } from "../health/facts.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import { LimitCauses, type LimitCausesDeps, limitedHostsMax } from "./limit-causes.ts";
import type { ForecastRules } from "./retention-forecast.ts";
import type { UsageStores } from "./usage-call.ts";
import { addUsagePeerService, type OwnUsage, type UsageCluster, UsagePeers } from "./usage-peers.ts";

/** Dependencies of {@link UsageNode}. */
export interface UsageNodeDeps extends Omit<LimitCausesDeps, "source"> {
  readonly queries: QueryDeps;
  /** This broker's own store. */
  readonly store: UsageReader;
  /** Returns the current retention. Without it the usage has no forecast. */
  readonly retention?: () => ForecastRules;
  /** Undefined for a standalone broker. */
  readonly cluster: UsageCluster | undefined;
}

/** Reports which series use the cluster's storage, and which have pushed a host to its series limit. */
export class UsageNode {
  readonly #queries: QueryDeps;
  readonly #retention: UsageNodeDeps["retention"];
  readonly #own: OwnUsage;
  readonly #peers: UsagePeers | undefined;

  constructor({ queries, store, retention, cluster, log, monotonicNow }: UsageNodeDeps) {
    const causes = new LimitCauses({ log, source: queries.source, monotonicNow });
    this.#queries = queries;
    this.#retention = retention;
    this.#own = { usage: (selector) => store.usage(selector), limitedHosts: () => causes.list() };
    this.#peers = cluster && new UsagePeers(cluster);
  }

  /** `mon.v1.UsageService`. */
  get service(): ServiceImpl<typeof UsageService> {
    return {
      getUsage: async (request, { signal, values }) => {
        const { getUsage } = await import("../prometheus-api/engine.ts");
        const stores: UsageStores = {
          copies: this.#peers?.copies ?? 1,
          retention: this.#retention?.(),
          usage: (selector, division) =>
            this.#peers?.usage(this.#own, selector, division) ?? [this.#own.usage(selector)],
        };
        return await getUsage(this.#queries, stores, request, signal, values.get(connectionKey).caller);
      },
    };
  }

  /** The hosts whose samples any member has rejected most, each as the member with the most rejections sees it. Never rejects. */
  async limitedHosts(): Promise<LimitedHostFacts[]> {
    const all = (await Promise.all([this.#own.limitedHosts(), this.#peers?.limitedHosts() ?? []])).flat();
    return all
      .sort((a, b) => b.samples - a.samples)
      .filter(({ hostId }, i) => all.findIndex((other) => other.hostId === hostId) === i)
      .slice(0, limitedHostsMax);
  }

  /** Adds the service for other members to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    addUsagePeerService(router, gate, this.#own);
  }
}
