import { backoffMs } from "@mon/base";
import type { Logger } from "@mon/runtime";
import {
  type ColumnSlice,
  type CompiledMatchers,
  type Deletion,
  type Durability,
  type Fragment,
  type HostEntry,
  type HostLatest,
  type HostRuns,
  type HostSeries,
  type HostsRequest,
  type HostUsage,
  type ImportReceipt,
  type LabelCounts,
  type MetricEntry,
  type MetricStore,
  type PackResult,
  type Partition,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  StoreError,
  type StoreLimits,
  type StoreStats,
  selectSamples,
  selectUsage,
  type TrimResult,
  type UsageSelector,
  type WriteFate,
} from "@mon/store";

/** What a late store is made of. */
export interface LateStoreDeps<S extends MetricStore> {
  /** As the store's own. */
  readonly kind: string;
  readonly durability: Durability;
  /** Makes a store that is not open yet; one for each attempt. */
  readonly create: () => Promise<S>;
  /** Runs after a store has opened and before anything else uses it. It must not reject. */
  readonly prepare?: (store: S) => Promise<void>;
  /** Told of a store that has opened. */
  readonly opened: (store: S) => void;
  /** Asked before it is closed, to end what uses it. */
  readonly closing: () => Promise<void>;
  readonly logger: Pick<Logger, "warn" | "info">;
  /** From 0 to less than 1; varies the waits. */
  readonly random: () => number;
  /** Resolves after so many milliseconds; rejects when the signal aborts. */
  readonly sleep: (delayMs: number, signal: AbortSignal) => Promise<void>;
}

/** How long the start of a broker waits for the first attempt. */
const patienceMs = 2_000;
/** Waits between attempts: they double, and vary by half. */
const retryDelayMsMin = 250;
const retryDelayMsMax = 10_000;

/**
 * A store elsewhere, which may be there later than the broker: until it is, reports are refused retryably, questions as
 * unavailable, and it is tried again and again to open it.
 */
export class ReconnectingStore<S extends MetricStore> implements MetricStore {
  readonly kind: string;
  readonly durability: Durability;
  readonly #deps: LateStoreDeps<S>;
  readonly #closed = new AbortController();
  #store: S | undefined;
  #limits: StoreLimits = {};
  #why = "it is not open yet";
  #opening: Promise<void> = Promise.resolve();

  constructor(deps: LateStoreDeps<S>) {
    this.#deps = deps;
    this.kind = deps.kind;
    this.durability = deps.durability;
  }

  /** The store, once it has opened. */
  get current(): S | undefined {
    return this.#store;
  }

  /**
   * Resolves when the store is open, when it is not to be reached for now, or when it takes its time.
   *
   * @throws {StoreError} when it will not open whatever the time: another kind of deployment, a wrong password
   */
  async open(): Promise<void> {
    const first = this.#attempt(await this.#deps.create());
    this.#opening = first.then(
      (isOpen) => (isOpen ? undefined : this.#goOn()),
      () => {},
    );
    const patience = this.#deps.sleep(patienceMs, this.#closed.signal).then(
      () => "late" as const,
      () => "late" as const,
    );
    // No caller waits for it any more.
    if ((await Promise.race([first, patience])) === "late")
      first.catch((error: Error) => this.#noteFailure(error, 0));
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#opening;
    await this.#deps.closing();
    await this.#store?.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** @returns whether it is open; false when it may be another time. @throws what no time mends */
  async #attempt(store: S): Promise<boolean> {
    try {
      await store.open();
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== "STORE_UNAVAILABLE") throw error;
      this.#noteFailure(error, retryDelayMsMin);
      return false;
    }
    await this.#deps.prepare?.(store);
    if (this.#closed.signal.aborted) {
      await store.close();
      return false;
    }
    store.configure(this.#limits);
    this.#store = store;
    this.#deps.opened(store);
    return true;
  }

  async #goOn(): Promise<void> {
    const { signal } = this.#closed;
    for (let attempt = 0; !signal.aborted; attempt++) {
      const fullMs = backoffMs(attempt, retryDelayMsMin, retryDelayMsMax);
      const delayMs = fullMs * (0.5 + this.#deps.random() / 2);
      try {
        await this.#deps.sleep(delayMs, signal);
        if (await this.#attempt(await this.#deps.create())) {
          this.#deps.logger.info({ attempts: attempt + 2 }, "the store is open");
          return;
        }
      } catch (error) {
        // What is wrong with it now may be put right: the broker says so, and goes on.
        if (!signal.aborted) this.#noteFailure(error as Error, delayMs);
      }
    }
  }

  #noteFailure(error: Error, retryInMs: number): void {
    if (this.#why === error.message) return;
    this.#why = error.message;
    this.#deps.logger.warn({ err: error, retryInMs: Math.round(retryInMs) }, "could not open the store yet");
  }

  #opened(): S {
    if (this.#store === undefined) throw new StoreError("STORE_UNAVAILABLE", this.#why);
    return this.#store;
  }

  get isLatestCostly(): boolean | undefined {
    return this.#store?.isLatestCostly;
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    if (this.#store !== undefined) return this.#store.write(fragments);
    const fate = { status: "retry", reason: this.#why, retryDelayMs: 1_000 } as const;
    return fragments.map(() => fate);
  }

  async *series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    yield* this.#opened().series(selector);
  }

  async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    yield* this.#opened().read(request);
  }

  async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    yield* selectSamples(this.#opened(), selector);
  }

  async *usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    yield* selectUsage(this.#opened(), selector);
  }

  async labelCounts(signal?: AbortSignal): Promise<LabelCounts | undefined> {
    return this.#opened().labelCounts?.(signal);
  }

  async latest(hostIds: readonly string[], matchers?: CompiledMatchers): Promise<readonly HostLatest[]> {
    return this.#opened().latest(hostIds, matchers);
  }

  async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    return this.#opened().hosts(request);
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    return this.#opened().metrics(selector);
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    return this.#opened().setMetadata(hostId, metadata);
  }

  async trim(beforeMs: number): Promise<TrimResult> {
    return this.#opened().trim(beforeMs);
  }

  async deleteSamples(deletion: Deletion): Promise<void> {
    const store = this.#opened();
    if (store.deleteSamples === undefined)
      throw new TypeError(`a store of the kind ${this.kind} cannot delete samples`);
    await store.deleteSamples(deletion);
  }

  forgetSeries(): void {
    this.#store?.forgetSeries?.();
  }

  /** One that is not open yet has nothing to pack. */
  async pack(closedBeforeMs: number): Promise<PackResult> {
    return (await this.#store?.pack(closedBeforeMs)) ?? { blocks: 0, bytesBefore: 0, bytesAfter: 0 };
  }

  async *partitions(): AsyncGenerator<Partition> {
    yield* this.#opened().partitions();
  }

  async *exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    yield* this.#opened().exportPartition(partition);
  }

  async importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    return this.#opened().importPartition(partition, fragments);
  }

  async stats(): Promise<StoreStats> {
    if (this.#store !== undefined) return this.#store.stats();
    const none = { hosts: 0, series: 0, seriesOverLimit: 0, bytes: 0, conflicts: 0, damage: [] };
    return { ...none, unavailable: this.#why };
  }

  configure(limits: StoreLimits): void {
    this.#limits = { ...this.#limits, ...limits };
    this.#store?.configure(limits);
  }
}
