import type {
  ChangeLog,
  HostEntry,
  HostLatest,
  HostRuns,
  HostSeries,
  MetricEntry,
  MetricStore,
  TimeRange,
} from "@mon/store";
import type { HostShare, RangeSelection } from "@mon/store/internal";

/** A page of hosts. */
export interface HostsPage {
  readonly hosts: readonly HostEntry[];
  /** The estimated total number of hosts. */
  readonly total: number;
}

/**
 * The data source of one query. It collects the reasons why results may be incomplete, so each query needs its own view.
 *
 * A view has every member of a store that is not omitted here. Type an implementation as `Required<Omit<QueryView, …>>`, with the
 * members that it may lack, so that the compiler reports a new optional member.
 */
export interface QueryView
  extends Omit<
    MetricStore,
    // The lifecycle and the state of the store
    | ("kind" | "durability" | "open" | "close" | "configure" | "stats" | keyof AsyncDisposable)
    // Writes
    | ("write" | "writesColumns" | "setMetadata" | "deleteSamples" | "forgetSeries")
    // Maintenance
    | ("trim" | "pack" | "verify" | "usage" | "lossRecords" | "endLoss")
    // Transfers between stores
    | ("partitions" | "exportPartition" | "exportChunks" | "fingerprints")
    | ("importPartition" | "importsColumns")
    // Declared below
    | ("hosts" | "askChanges")
  > {
  hosts(request: Parameters<MetricStore["hosts"]>[0]): Promise<readonly HostEntry[]>;
  /** Like `hosts`, but also returns the total number of hosts. */
  hostsPage(request: Parameters<MetricStore["hosts"]>[0]): Promise<HostsPage>;
  /** Replaces `changes` where other members or a shared store must be asked. Returns undefined if one does not respond. */
  askChanges?(signal: AbortSignal): Promise<ChangeLog | undefined>;
  /** Assigns the selected hosts to the brokers that can evaluate them. Returns undefined if they have to be read from this view. */
  shares?(
    selections: readonly RangeSelection[],
    signal: AbortSignal,
  ): Promise<readonly HostShare[] | undefined>;
  /** The ids of the recorded losses. A result that was cached with other losses may lack a warning. */
  readonly lossIds?: readonly string[];
  /** Adds the recorded losses of a range to `missing`, for a reader that takes its samples from `latest`. */
  noteLosses?(range: TimeRange): void;
  /** Human-readable reasons why the data read so far may be incomplete, in addition to those in the results themselves. */
  readonly missing: ReadonlySet<string>;
}

/** Where queries are answered from. */
export interface QuerySource {
  view(): QueryView;
  /** Opens what {@link QueryView.shares} has assigned to this broker, here or on another broker. */
  openShare?(share: HostShare): OpenedShare;
}

/** The data source of one broker's share of a query. */
export interface OpenedShare {
  /** It is complete only for the hosts of the share. */
  readonly view: QueryView | Required<Pick<QueryView, "series" | "select" | "missing">>;
  /** Throws if the view may have lost samples since the share was assigned. Call it after reading. */
  readonly assertCurrent?: () => void;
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
      askChanges: async (signal) => store.askChanges?.(signal),
      selectsFlags: store.selectsFlags,
      series: (selector): AsyncIterable<HostSeries> => store.series(selector),
      targets: async (selector) => store.targets?.(selector),
      // Metric names come from `metrics`, which may judge a range less strictly than `series` does.
      labelValues: async (label, selector) =>
        label === "__name__" ? undefined : store.labelValues?.(label, selector),
      nextSampleMs: async (selector) => store.nextSampleMs?.(selector),
      snapshot: async (request) => store.snapshot?.(request),
      read: (request) => store.read(request),
      ...(store.select && { select: (selector): AsyncIterable<HostRuns> => store.select!(selector) }),
      latest: (hostIds, matchers, sinceMs): Promise<readonly HostLatest[]> =>
        store.latest(hostIds, matchers, sinceMs),
      hosts: (request) => store.hosts(request),
      metrics: (selector): Promise<readonly MetricEntry[]> => store.metrics(selector),
      labelCounts: async (signal) => store.labelCounts?.(signal),
      async hostsPage(request) {
        const [hosts, { hosts: total }] = await Promise.all([store.hosts(request), store.stats()]);
        return { hosts, total };
      },
      missing: new Set(),
    } satisfies Required<Omit<QueryView, "select" | "shares" | "lossIds" | "noteLosses">> & QueryView;
  }

  view(): QueryView {
    return this.#view;
  }
}
