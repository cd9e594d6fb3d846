import { type OpenedShare, type QuerySource, type QueryView, StoreSource } from "@mon/query";
import { HostInstances } from "@mon/replication";
import type { CompleteStore, HostShare, RangeSelection } from "@mon/store/internal";
import type { Router } from "./router.ts";

export interface SharedSourceDeps {
  readonly nodeId: string;
  readonly store: CompleteStore;
  readonly router: Pick<Router, "laneOf">;
}

/** For fewer hosts, the calls to other brokers would cost more than they save. */
const hostsMin = 8;

/** Divides queries among brokers that share a store. Any broker could read any host, but each keeps its share, and so caches only that. */
export class SharedSource implements QuerySource {
  readonly #deps: SharedSourceDeps;
  readonly #view: QueryView;

  constructor(deps: SharedSourceDeps) {
    this.#deps = deps;
    this.#view = new StoreSource(deps.store).view();
    this.#view.shares = (selections, signal) => this.#shares(selections, signal);
  }

  view(): QueryView {
    return this.#view;
  }

  openShare(): OpenedShare {
    return { view: this.#view };
  }

  async #shares(
    selections: readonly RangeSelection[],
    signal: AbortSignal,
  ): Promise<HostShare[] | undefined> {
    const { nodeId, store, router } = this.#deps;
    const hosts = new HostInstances();
    for (const selection of selections) {
      const targets = await store.targets({ ...selection, signal, isApproximate: true });
      if (targets === undefined) return undefined;
      for (const target of targets) hosts.addTarget(target.hostId, target);
    }
    if (hosts.byHost.size - hosts.linked.size < hostsMin) return undefined;
    const byBroker = Map.groupBy(hosts.byHost.keys(), (hostId) =>
      hosts.linked.has(hostId) ? nodeId : router.laneOf({ hostId, timestampMs: 0 }) || nodeId,
    );
    if (byBroker.size === 1) return undefined;
    return [...byBroker.keys()].sort().map((id) => hosts.shareOf(id, byBroker.get(id)!));
  }
}
