import type { Clock } from "@mon/base";
import {
  type ChangeLog,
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
  type StoreLimits,
  type StoreStats,
  selectSamples,
  selectUsage,
  type TrimResult,
  type UsageSelector,
  type VerifyOptions,
  type VerifyResult,
  type WriteFate,
} from "@mon/store";
import { MigrationError } from "./errors.ts";
import { HeldStore } from "./held-store.ts";
import { Mirror, type MirrorOptions } from "./mirror.ts";
import { isDoneWithin } from "./promise-races.ts";

/** How a store that can be switched is set up. */
export interface SwitchableStoreOptions {
  /** Bytes that wait for the second store, at most. Default 32 MiB. What does not fit is copied later. */
  readonly mirrorBytesMax?: number;
  /** Partitions that are remembered for that, at most. Default 100,000: more, and all are verified again. */
  readonly notedMax?: number;
  /** How long writes are held for a switch, in milliseconds. Default 2,000; it is tried again when that is not enough. */
  readonly holdMsMax?: number;
}

/**
 * A store that stands for another one, and can be made to stand for a second one instead while it is used: what is written
 * goes to both meanwhile, and to the second alone after the switch. A write is acknowledged as the store that it stands for
 * acknowledges it, then as before; what goes wrong with the second one is noted.
 */
export class SwitchableStore implements MetricStore {
  #held: HeldStore;
  readonly #clock: Clock;
  readonly #mirrorOptions: MirrorOptions;
  readonly #holdMsMax: number;
  #mirror: Mirror | undefined;
  #limits: StoreLimits = {};
  /** Writes under way. */
  readonly #changes = new Set<Promise<unknown>>();
  #deletes: Promise<void> = Promise.resolve();
  /** Resolves when writes are not held any more; undefined when they are not. */
  #hold: PromiseWithResolvers<void> | undefined;
  /** Stores that it stood for before, as long as they have readers. */
  readonly #left = new Set<HeldStore>();

  constructor(store: MetricStore, clock: Clock, options: SwitchableStoreOptions = {}) {
    const { mirrorBytesMax = 33_554_432, notedMax = 100_000, holdMsMax = 2_000 } = options;
    this.#held = new HeldStore(store);
    this.#clock = clock;
    this.#mirrorOptions = { bytesMax: mirrorBytesMax, notedMax, batchMax: 500 };
    this.#holdMsMax = holdMsMax;
  }

  /** The store that it stands for now. */
  get current(): MetricStore {
    return this.#held.store;
  }

  get kind(): string {
    return this.current.kind;
  }

  get durability(): Durability {
    return this.current.durability;
  }

  get changes(): ChangeLog | undefined {
    return this.current.changes;
  }

  get isLatestCostly(): boolean | undefined {
    return this.current.isLatestCostly;
  }

  open(): Promise<void> {
    return this.current.open();
  }

  async close(): Promise<void> {
    this.#mirror?.stop();
    await Promise.allSettled(this.#changes);
    await this.#held.close();
    // A store that was left has nothing to tell any more.
    await Promise.allSettled(Array.from(this.#left, (left) => left.close()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  // What is acknowledged after the mirror was set is in the mirror. What was acknowledged before, the copy finds in the store.

  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return this.#change(async (store) => {
      let fates: readonly WriteFate[] = [];
      try {
        fates = await store.write(fragments);
        return fates;
      } finally {
        this.#mirror?.offer(fragments, fates);
      }
    });
  }

  setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    return this.#change(async (store) => {
      try {
        await store.setMetadata(hostId, metadata);
      } catch (error) {
        this.#mirror?.noteMetadata();
        throw error;
      }
      this.#mirror?.offerMetadata(hostId, metadata);
    });
  }

  importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    return this.#change((store) =>
      store.importPartition(partition, fragments).finally(() => this.#mirror?.noted.add(partition)),
    );
  }

  series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    return this.#stream((store) => store.series(selector));
  }

  read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    return this.#stream((store) => store.read(request));
  }

  select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    return this.#stream((store) => selectSamples(store, selector));
  }

  usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    return this.#stream((store) => selectUsage(store, selector));
  }

  labelCounts(signal?: AbortSignal): Promise<LabelCounts | undefined> {
    return this.#held.use(async (store) => store.labelCounts?.(signal));
  }

  latest(hostIds: readonly string[], matchers?: CompiledMatchers): Promise<readonly HostLatest[]> {
    return this.#held.use((store) => store.latest(hostIds, matchers));
  }

  hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    return this.#held.use((store) => store.hosts(request));
  }

  metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    return this.#held.use((store) => store.metrics(selector));
  }

  trim(beforeMs: number): Promise<TrimResult> {
    return this.#held.use((store) => store.trim(beforeMs));
  }

  /** @throws {MigrationError} MIGRATION_UNDER_WAY while there is a second store, which would keep the samples */
  deleteSamples(deletion: Deletion): Promise<void> {
    const done = this.#change(async (store) => {
      if (this.#mirror !== undefined)
        throw new MigrationError("MIGRATION_UNDER_WAY", "samples cannot be deleted during a migration");
      if (store.deleteSamples === undefined)
        throw new TypeError(`a store of the kind ${store.kind} cannot delete samples`);
      await store.deleteSamples(deletion);
    });
    this.#deletes = Promise.allSettled([this.#deletes, done]).then(() => {});
    return done;
  }

  /** Resolves when the deletes that have begun are over. A copy that began earlier could take their samples along. */
  get deletesEnded(): Promise<void> {
    return this.#deletes;
  }

  forgetSeries(): void {
    this.current.forgetSeries?.();
  }

  pack(closedBeforeMs: number): Promise<PackResult> {
    return this.#held.use((store) => store.pack(closedBeforeMs));
  }

  partitions(): AsyncGenerator<Partition> {
    return this.#stream((store) => store.partitions());
  }

  exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    return this.#stream((store) => store.exportPartition(partition));
  }

  #stream<T>(work: (store: MetricStore) => AsyncIterable<T>): AsyncGenerator<T> {
    return HeldStore.stream(() => this.#held, work);
  }

  stats(): Promise<StoreStats> {
    return this.#held.use((store) => store.stats());
  }

  configure(limits: StoreLimits): void {
    this.current.configure(limits);
    this.#limits = { ...this.#limits, ...limits };
  }

  /** Nothing is verified where the store has no such thing. As it may take hours, a store that is left gives way to the next. */
  async verify(options: VerifyOptions = {}): Promise<VerifyResult> {
    const held = this.#held;
    const { retired } = held;
    const signal = options.signal === undefined ? retired : AbortSignal.any([retired, options.signal]);
    try {
      return await held.use(
        async (store) => (await store.verify?.({ ...options, signal })) ?? { bytes: 0, damage: [] },
      );
    } catch (error) {
      if (held === this.#held) throw error;
      return this.verify(options);
    }
  }

  /** The second store that a migration writes to; undefined without a migration. */
  get mirror(): Mirror | undefined {
    return this.#mirror;
  }

  /**
   * Writes what is written from now on to a second store too. What was acknowledged before is in the first.
   *
   * @param target - open
   * @throws {MigrationError} MIGRATION_UNDER_WAY when there is a second store already
   */
  mirrorTo(target: MetricStore): Mirror {
    if (this.#mirror !== undefined)
      throw new MigrationError("MIGRATION_UNDER_WAY", "the store has a mirror already");
    this.#mirror = new Mirror(target, this.#mirrorOptions);
    return this.#mirror;
  }

  /** Writes to the first store alone. What waits for the second is forgotten. */
  unmirror(): void {
    this.#mirror?.stop();
    this.#mirror = undefined;
  }

  /** Resolves when what was being written is in both stores, or is noted. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#changes);
    await this.#mirror?.settled();
  }

  /**
   * Makes it stand for `target`, to which it is mirrored, if that has everything: holds writes, waits until those under way
   * are in both, and lets them go to the target alone. The first store is closed when its last reader has left.
   *
   * @param commit - called at the point of no return, with writes held; when it rejects nothing has changed
   * @returns false when the target lacks something, or writes did not settle in time; they go on as before then
   * @throws what `commit` throws
   */
  async switchTo(target: MetricStore, commit: () => Promise<void>): Promise<boolean> {
    const mirror = this.#mirror;
    if (mirror === undefined || this.#hold !== undefined) return false;
    this.#hold = Promise.withResolvers();
    try {
      const isSettled = await isDoneWithin(this.#clock, this.#holdMsMax, this.settled());
      if (!isSettled || !mirror.isWhole || this.#mirror !== mirror) return false;
      await commit();
      target.configure(this.#limits);
      const before = this.#held;
      this.#held = new HeldStore(target);
      this.#mirror = undefined;
      this.#left.add(before);
      const forget = (): unknown => this.#left.delete(before);
      before.retire().then(forget, forget);
      return true;
    } finally {
      this.#hold.resolve();
      this.#hold = undefined;
    }
  }

  async #change<T>(work: (store: MetricStore) => Promise<T>): Promise<T> {
    while (this.#hold !== undefined) await this.#hold.promise;
    const done = this.#held.use(work);
    this.#changes.add(done);
    try {
      return await done;
    } finally {
      this.#changes.delete(done);
    }
  }
}
