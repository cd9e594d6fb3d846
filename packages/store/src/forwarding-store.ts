import type { ChangeLog } from "./change-log.ts";
import type { Fragment } from "./fragment/fragment.ts";
import type { Loss } from "./loss/loss.ts";
import type { CompiledMatchers } from "./matcher/matcher.ts";
import type { MemoryAccount } from "./read/memory-account.ts";
import type { SnapshotRequest, StoreSnapshot } from "./read/snapshot.ts";
import type {
  ColumnSlice,
  CompleteStore,
  Deletion,
  ExportedChunk,
  HostEntry,
  HostLatest,
  HostRuns,
  HostSeries,
  HostsRequest,
  HostUsage,
  LabelCounts,
  LatestControl,
  MetricEntry,
  PackResult,
  Partition,
  ReadRequest,
  SampleSelector,
  SeriesSelector,
  SeriesTarget,
  StoreStats,
  TrimResult,
  UsageSelector,
  VerifyOptions,
  VerifyResult,
} from "./store.ts";

/** The members that each wrapper implements itself. */
type Own = "kind" | "durability" | "open" | "configure" | "write" | "setMetadata" | "importPartition";

/** The base of stores that wrap another. */
export abstract class ForwardingStore implements Omit<CompleteStore, Own> {
  /** The wrapped store, if there is one now. */
  abstract get current(): CompleteStore | undefined;
  abstract close(): Promise<void>;
  /** Runs work on the wrapped store. */
  protected abstract use<T>(work: (store: CompleteStore) => Promise<T>): Promise<T>;
  /** Like {@link use}, for a stream. The store is chosen when the first item is requested. */
  protected abstract stream<T>(work: (store: CompleteStore) => AsyncIterable<T>): AsyncGenerator<T>;

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    return this.stream((store) => store.series(selector));
  }

  read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    return this.stream((store) => store.read(request));
  }

  latest(
    hostIds: readonly string[],
    matchers?: CompiledMatchers,
    sinceMs?: number,
    control?: LatestControl,
  ): Promise<readonly HostLatest[]> {
    return this.use((store) => store.latest(hostIds, matchers, sinceMs, control));
  }

  hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    return this.use((store) => store.hosts(request));
  }

  metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    return this.use((store) => store.metrics(selector));
  }

  trim(beforeMs: number): Promise<TrimResult> {
    return this.use((store) => store.trim(beforeMs));
  }

  pack(closedBeforeMs: number): Promise<PackResult> {
    return this.use((store) => store.pack(closedBeforeMs));
  }

  partitions(): AsyncGenerator<Partition> {
    return this.stream((store) => store.partitions());
  }

  exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    return this.stream((store) => store.exportPartition(partition));
  }

  exportChunks(partitions: readonly Partition[]): AsyncGenerator<ExportedChunk> {
    return this.stream((store) => store.exportChunks(partitions));
  }

  fingerprints(partitions: readonly Partition[]): Promise<readonly (string | undefined)[]> {
    return this.use((store) => store.fingerprints(partitions));
  }

  stats(): Promise<StoreStats> {
    return this.use((store) => store.stats());
  }

  get changes(): ChangeLog | undefined {
    return this.current?.changes;
  }

  askChanges(signal?: AbortSignal): Promise<ChangeLog | undefined> {
    return this.use((store) => store.askChanges(signal));
  }

  isLatestCostly(atMs: number, hostIds?: readonly string[]): boolean {
    return this.current?.isLatestCostly(atMs, hostIds) ?? false;
  }

  get writesColumns(): boolean {
    return this.current?.writesColumns ?? false;
  }

  get importsColumns(): boolean {
    return this.current?.importsColumns ?? false;
  }

  select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    return this.stream((store) => store.select(selector));
  }

  usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    return this.stream((store) => store.usage(selector));
  }

  targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    return this.use((store) => store.targets(selector));
  }

  labelValues(label: string, selector: SeriesSelector): Promise<readonly string[] | undefined> {
    return this.use((store) => store.labelValues(label, selector));
  }

  nextSampleMs(selector: SampleSelector): Promise<number | undefined> {
    return this.use((store) => store.nextSampleMs(selector));
  }

  snapshot(request: SnapshotRequest): Promise<StoreSnapshot | undefined> {
    return this.use((store) => store.snapshot(request));
  }

  labelCounts(signal?: AbortSignal, memory?: MemoryAccount): Promise<LabelCounts | undefined> {
    return this.use((store) => store.labelCounts(signal, memory));
  }

  forgetSeries(): void {
    this.current?.forgetSeries();
  }

  lossRecords(): Promise<readonly Loss[]> {
    return this.use((store) => store.lossRecords());
  }

  endLoss(id: string): Promise<void> {
    return this.use((store) => store.endLoss(id));
  }

  deleteSamples(deletion: Deletion): Promise<void> {
    return this.use((store) => store.deleteSamples(deletion));
  }

  verify(options?: VerifyOptions): Promise<VerifyResult> {
    return this.use((store) => store.verify(options));
  }
}
