import type { MetricEntry } from "@mon/store";
import { compileMatchers, type HostLatest, type HostSeries, type Series } from "@mon/store";
import {
  type Inventory,
  joinPlainTargets,
  type MeteredReads,
  type QueryShortcuts,
  type SeriesTarget,
  type StatsReporter,
  separateTargetsMax,
} from "@mon/store/internal";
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
  readonly store: Inventory & QueryShortcuts & StatsReporter;
  /** Replaces the store for the reads whose memory is limited. */
  readonly reads?: MeteredReads;
  /** Checks the epoch of each request. */
  readonly server: ReplicaServer;
}

/** Answers requests for hosts and series from the local store, with the same epoch check as reads of samples (R22). */
export class CatalogueServer implements CataloguePeer {
  readonly #deps: CatalogueServerDeps;

  constructor(deps: CatalogueServerDeps) {
    this.#deps = deps;
  }

  series({
    epoch,
    selector,
    acceptsTargets,
    acceptsValuesOf: label,
  }: PeerSeriesRequest): Promise<PeerReply<AsyncIterable<HostSeries>>> {
    const { server, store, reads = store } = this.#deps;
    return server.answer(epoch, async () => {
      if (selector.isForLabelNames) return labelNamesAsSeries(await store.metrics(selector));
      const values = label === undefined ? undefined : await reads.labelValues(label, selector);
      if (values !== undefined) return valuesAsSeries(label!, values);
      const targets = acceptsTargets === true ? await reads.targets(selector) : undefined;
      if (targets === undefined) return reads.series({ ...selector, skipsEmpty: true });
      const isJoined = selector.joinsPlainTargets && targets.length > separateTargetsMax;
      return targetsAsSeries(isJoined ? joinPlainTargets(targets) : targets);
    });
  }

  metrics({
    epoch,
    selector,
  }: Pick<PeerSeriesRequest, "epoch" | "selector">): Promise<PeerReply<readonly MetricEntry[]>> {
    const { server, store } = this.#deps;
    return server.answer(epoch, () => store.metrics(selector));
  }

  latest({
    epoch,
    hostIds,
    matchers = [],
    sinceMs,
    control,
  }: PeerLatestRequest): Promise<PeerReply<readonly HostLatest[]>> {
    const { server, store } = this.#deps;
    return server.answer(epoch, () => store.latest(hostIds, compileMatchers(matchers), sinceMs, control));
  }

  hosts({ epoch, request }: PeerHostsRequest): Promise<PeerReply<HostPage>> {
    const { server, store } = this.#deps;
    return server.answer(epoch, async () => {
      const hosts = await store.hosts(request);
      return { hosts, total: (await store.stats()).hosts };
    });
  }
}

/** Lists targets as series without a name, host by host in order of id. */
async function* targetsAsSeries(targets: readonly SeriesTarget[]): AsyncGenerator<HostSeries> {
  const byHost = Map.groupBy(targets, ({ hostId }) => hostId);
  for (const hostId of [...byHost.keys()].sort())
    yield { hostId, series: byHost.get(hostId)!.map(({ labels }) => ({ name: "", labels, kind: 0 })) };
}

/** Lists each label name as a series that has only that label, of a host with an empty id. */
async function* labelNamesAsSeries(metrics: readonly MetricEntry[]): AsyncGenerator<HostSeries> {
  if (metrics.length === 0) return;
  const names = [...new Set(metrics.flatMap(({ labelNames }) => labelNames))].sort();
  const labels = [[], ...names.map((name) => [{ name, value: name }])];
  yield { hostId: "", series: labels.map((own) => ({ name: "", labels: own, kind: 0 })) };
}

/** Lists the values of a label as series. They are sorted, so that the reader recognises the equal lists of other members. */
async function* valuesAsSeries(label: string, values: readonly string[]): AsyncGenerator<HostSeries> {
  const seriesOf = (value: string): Series =>
    label === "__name__"
      ? { name: value, labels: [], kind: 0 }
      : { name: "", labels: [{ name: label, value }], kind: 0 };
  yield { hostId: "", series: values.toSorted().map(seriesOf) };
}
