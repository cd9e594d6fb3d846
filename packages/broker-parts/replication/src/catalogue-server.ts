import { compileMatchers, type HostLatest, type HostSeries, type MetricStore } from "@mon/store";
import type {
  CataloguePeer,
  HostPage,
  PeerHostsRequest,
  PeerLatestRequest,
  PeerSeriesRequest,
} from "./catalogue-peer.ts";
import type { PeerReply } from "./peer.ts";
import type { ReplicaServer } from "./replica-server.ts";

export interface CatalogueServerDeps {
  readonly store: Pick<MetricStore, "series" | "latest" | "hosts" | "stats">;
  /** Checks the epoch of each request. */
  readonly server: ReplicaServer;
}

/** Answers requests for hosts and series from the local store, with the same epoch check as reads of samples (R22). */
export class CatalogueServer implements CataloguePeer {
  readonly #deps: CatalogueServerDeps;

  constructor(deps: CatalogueServerDeps) {
    this.#deps = deps;
  }

  series({ epoch, selector }: PeerSeriesRequest): Promise<PeerReply<AsyncIterable<HostSeries>>> {
    const { server, store } = this.#deps;
    return server.answer(epoch, async () => store.series(selector));
  }

  latest({ epoch, hostIds, matchers = [] }: PeerLatestRequest): Promise<PeerReply<readonly HostLatest[]>> {
    const { server, store } = this.#deps;
    return server.answer(epoch, () => store.latest(hostIds, compileMatchers(matchers)));
  }

  hosts({ epoch, request }: PeerHostsRequest): Promise<PeerReply<HostPage>> {
    const { server, store } = this.#deps;
    return server.answer(epoch, async () => {
      const hosts = await store.hosts(request);
      return { hosts, total: (await store.stats()).hosts };
    });
  }
}
