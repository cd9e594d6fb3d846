import { nextQueryTurn } from "@mon/base/node";
import { BaseView, type HostsPage, type QueryView } from "@mon/query";
import type { CopyShares, UnionCatalogue, UnionReader } from "@mon/replication";
import type {
  CompiledMatchers,
  HostEntry,
  HostLatest,
  HostRuns,
  HostSeries,
  MetricEntry,
  SampleSelector,
  SeriesSelector,
} from "@mon/store";
import type {
  ChangeLog,
  HostDivision,
  HostShare,
  HostsRequest,
  LatestControl,
  RangeSelection,
  SeriesTarget,
} from "@mon/store/internal";
import { type MeteredReads, meteredReads, type OpenAccount } from "@mon/store/internal";

/** What a view reads from. */
export interface UnionViewDeps {
  readonly reader: UnionReader;
  readonly catalogue: UnionCatalogue;
  /** Limits the memory of the reads that bring no account of their own. */
  readonly openAccount?: OpenAccount | undefined;
  readonly shares: Pick<CopyShares, "plan">;
  readonly divide: CopyShares["divide"];
  /** Asks only this broker's store. That is a good estimate, because all members evict hosts by the same rules. */
  readonly isLatestCostly: QueryView["isLatestCostly"];
  /** The changes of all members' stores; undefined when one does not answer. */
  readonly changes: (signal: AbortSignal) => Promise<ChangeLog | undefined>;
  /** Waits a limited time for a delete that this broker is applying. The other members apply it at the same time. */
  readonly deleted: () => Promise<void>;
  /** Returns why results may be incomplete even if all members respond, or undefined. @throws {StoreError} if no query can be answered */
  readonly doubt: () => string | undefined;
}

/** One query's view of the merged data of all members. */
export class UnionView extends BaseView implements QueryView {
  readonly missing: Set<string> = new Set<string>();
  readonly #deps: UnionViewDeps;
  readonly #reads: MeteredReads;

  constructor(deps: UnionViewDeps) {
    super();
    this.#deps = deps;
    const { catalogue, reader } = deps;
    this.#reads = meteredReads(
      {
        series: (selector) => catalogue.series(selector, this.#complain),
        targets: (selector) => catalogue.targets(selector, this.#complain),
        labelValues: (label, selector) => catalogue.labelValues(label, selector, this.#complain),
        select: (selector) => reader.scan(selector, this.#complain, () => nextQueryTurn(selector.signal)),
      },
      deps.openAccount,
    );
  }

  override async askChanges(signal: AbortSignal): Promise<ChangeLog | undefined> {
    await this.#begin();
    return this.missing.size > 0 ? undefined : await this.#deps.changes(signal);
  }

  async shares(
    selections: readonly RangeSelection[],
    signal: AbortSignal,
  ): Promise<readonly HostShare[] | undefined> {
    await this.#begin();
    return this.missing.size > 0 ? undefined : await this.#deps.shares.plan(selections, signal);
  }

  async *series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    await this.#begin();
    yield* this.#reads.series(selector);
  }

  override async targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    await this.#begin();
    return this.#reads.targets(selector);
  }

  override async labelValues(
    label: string,
    selector: SeriesSelector,
  ): Promise<readonly string[] | undefined> {
    await this.#begin();
    return this.#reads.labelValues(label, selector);
  }

  async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    await this.#begin();
    yield* this.#reads.select(selector);
    this.#noteDoubt();
  }

  override isLatestCostly(atMs: number, hostIds?: readonly string[]): boolean {
    return this.#deps.isLatestCostly(atMs, hostIds);
  }

  async latest(
    hostIds: readonly string[],
    matchers?: CompiledMatchers,
    sinceMs?: number,
    control?: LatestControl,
  ): Promise<readonly HostLatest[]> {
    await this.#begin();
    return this.#deps.catalogue.latest(hostIds, this.#complain, matchers?.source, sinceMs, control);
  }

  async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    return (await this.hostsPage(request)).hosts;
  }

  async hostsPage(request: HostsRequest): Promise<HostsPage> {
    await this.#begin();
    return this.#deps.catalogue.hosts(request, this.#complain);
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    await this.#begin();
    using memory = selector.memory === undefined ? this.#deps.openAccount?.() : undefined;
    return await this.#deps.catalogue.metrics({ ...selector, ...(memory && { memory }) }, this.#complain);
  }

  async divide(selector: SeriesSelector): Promise<HostDivision | undefined> {
    await this.#begin();
    return await this.#deps.divide(selector);
  }

  async #begin(): Promise<void> {
    await this.#deps.deleted();
    this.#noteDoubt();
  }

  #noteDoubt(): void {
    const doubt = this.#deps.doubt();
    if (doubt !== undefined) this.missing.add(doubt);
  }

  readonly #complain = (reasons: readonly string[]): void => {
    for (const reason of reasons) this.missing.add(reason);
  };
}
