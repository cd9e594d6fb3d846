import type {
  ChangeLog,
  HostEntry,
  HostLatest,
  HostRuns,
  HostSeries,
  MetricEntry,
  MetricStore,
} from "@mon/store";

/** Hosts, a page of them. */
export interface HostsPage {
  readonly hosts: readonly HostEntry[];
  /** Hosts in all, as far as is known. */
  readonly total: number;
}

/**
 * What one query reads from. What may be missing from its answers is gathered meanwhile, so each query has a view of its
 * own.
 */
export interface QueryView
  extends Pick<
    MetricStore,
    "changes" | "isLatestCostly" | "series" | "read" | "select" | "latest" | "metrics" | "labelCounts"
  > {
  hosts(request: Parameters<MetricStore["hosts"]>[0]): Promise<readonly HostEntry[]>;
  /** The same, with how many there are. */
  hostsPage(request: Parameters<MetricStore["hosts"]>[0]): Promise<HostsPage>;
  /** In place of `changes`, where others have to be asked for theirs; undefined when one does not answer. */
  askChanges?(signal: AbortSignal): Promise<ChangeLog | undefined>;
  /** What else may be missing in the data that was read so far, for people. */
  readonly missing: ReadonlySet<string>;
}

/** Where queries are answered from. */
export interface QuerySource {
  view(): QueryView;
}

/** Answers from one store, which has everything. */
export class StoreSource implements QuerySource {
  readonly #view: QueryView;

  constructor(store: MetricStore) {
    this.#view = {
      get changes(): ChangeLog | undefined {
        return store.changes;
      },
      get isLatestCostly(): boolean | undefined {
        return store.isLatestCostly;
      },
      series: (selector): AsyncIterable<HostSeries> => store.series(selector),
      read: (request) => store.read(request),
      ...(store.select && { select: (selector): AsyncIterable<HostRuns> => store.select!(selector) }),
      latest: (hostIds, matchers): Promise<readonly HostLatest[]> => store.latest(hostIds, matchers),
      hosts: (request) => store.hosts(request),
      metrics: (selector): Promise<readonly MetricEntry[]> => store.metrics(selector),
      labelCounts: async (signal) => store.labelCounts?.(signal),
      async hostsPage(request) {
        const [hosts, { hosts: total }] = await Promise.all([store.hosts(request), store.stats()]);
        return { hosts, total };
      },
      missing: new Set(),
    };
  }

  view(): QueryView {
    return this.#view;
  }
}
