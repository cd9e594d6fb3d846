import type { HostEntry, SeriesSelector, TimeRange } from "@mon/store";
import type {
  ChangeLog,
  HostDivision,
  HostShare,
  HostsRequest,
  Inventory,
  OpenAccount,
  Querier,
  QueryShortcuts,
  RangeSelection,
  SeriesTarget,
  StatsReporter,
} from "@mon/store/internal";
import { meteredReads } from "@mon/store/internal";

/** A page of hosts. */
export interface HostsPage {
  readonly hosts: readonly HostEntry[];
  /** The estimated total number of hosts. */
  readonly total: number;
}

/** The data source of one query. It collects the reasons why results may be incomplete, so each query needs its own view. */
export interface QueryView extends Querier, Inventory, QueryShortcuts {
  /** Like `hosts`, but also returns the total number of hosts. */
  hostsPage(request: HostsRequest): Promise<HostsPage>;
  /**
   * Assigns the selected hosts to the brokers that can evaluate them. Returns undefined if they have to be read from this view. Only
   * the view of a cluster has it, so that a standalone broker spends no time on dividing queries.
   */
  shares?(
    selections: readonly RangeSelection[],
    signal: AbortSignal,
  ): Promise<readonly HostShare[] | undefined>;
  /** Says which brokers have to list the hosts of a selection. Returns undefined if all do. Only the view of a cluster has it. */
  divide?(selector: SeriesSelector): Promise<HostDivision | undefined>;
  /** The ids of the recorded losses. A result that was cached with other losses may lack a warning. */
  readonly lossIds: readonly string[];
  /** Adds the recorded losses of a range to `missing`, for a reader that takes its samples from `latest`. */
  noteLosses(range: TimeRange): void;
  /** Human-readable reasons why the data read so far may be incomplete, in addition to those in the results themselves. */
  readonly missing: ReadonlySet<string>;
}

/** The base of a view that has no shortcuts and knows no losses. */
export abstract class BaseView implements QueryShortcuts {
  readonly lossIds: readonly string[] = [];

  isLatestCostly(_atMs: number, _hostIds?: readonly string[]): boolean {
    return false;
  }

  noteLosses(): void {}

  async askChanges(_signal?: AbortSignal): Promise<ChangeLog | undefined> {
    return undefined;
  }

  async targets(_selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    return undefined;
  }

  async labelValues(_label: string, _selector: SeriesSelector): Promise<readonly string[] | undefined> {
    return undefined;
  }

  async snapshot(): Promise<undefined> {}
  async labelCounts(): Promise<undefined> {}
  async nextSampleMs(): Promise<undefined> {}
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
  readonly view:
    | QueryView
    | (Querier & Pick<QueryShortcuts, "targets"> & { readonly missing: ReadonlySet<string> });
  /** Throws if the view may have lost samples since the share was assigned. Call it after reading. */
  readonly assertCurrent?: () => void;
}

/** Answers from one store, which has everything. */
export class StoreSource implements QuerySource {
  readonly #view: QueryView;

  /** @param openAccount - limits the memory of the reads that bring no account of their own */
  constructor(store: Querier & Inventory & QueryShortcuts & StatsReporter, openAccount?: OpenAccount) {
    const reads = meteredReads(store, openAccount);
    this.#view = {
      isLatestCostly: (atMs, hostIds) => store.isLatestCostly(atMs, hostIds),
      askChanges: (signal) => store.askChanges(signal),
      series: (selector) => reads.series(selector),
      select: (selector) => reads.select(selector),
      targets: (selector) => reads.targets(selector),
      // The metric names of a range come from `metrics`, which may judge it less strictly than `series` does.
      labelValues: async (label, selector) =>
        label === "__name__" && selector.range !== undefined ? undefined : reads.labelValues(label, selector),
      nextSampleMs: (selector) => store.nextSampleMs(selector),
      snapshot: (request) => store.snapshot(request),
      latest: (...request) => store.latest(...request),
      hosts: (request) => store.hosts(request),
      metrics: (selector) => store.metrics(selector),
      labelCounts: (signal, memory) => store.labelCounts(signal, memory),
      async hostsPage(request) {
        const [hosts, { hosts: total }] = await Promise.all([store.hosts(request), store.stats()]);
        return { hosts, total };
      },
      missing: new Set(),
      lossIds: [],
      noteLosses() {},
    };
  }

  view(): QueryView {
    return this.#view;
  }
}
