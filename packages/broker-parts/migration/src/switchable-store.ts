import type { Clock } from "@mon/base/internal";
import type { Deletion, Durability, Fragment, Partition, WriteFate } from "@mon/store";
import type {
  CompleteStore,
  ImportReceipt,
  StoreLimits,
  VerifyOptions,
  VerifyResult,
} from "@mon/store/internal";
import { ForwardingStore, hasColumns, rowsOf, writeFragments } from "@mon/store/internal";
import { MigrationError } from "./errors.ts";
import { HeldStore } from "./held-store.ts";
import { isDoneWithin } from "./promise-races.ts";
import { WriteRepeater, type WriteRepeaterOptions } from "./write-repeater.ts";

/** Options of a {@link SwitchableStore}. */
export interface SwitchableStoreOptions {
  /** Maximum bytes queued for the target. Default 32 MiB. Writes that do not fit are copied later. */
  readonly repeaterBytesMax?: number;
  /** Maximum partitions that are noted for a later copy. Default 100,000. Beyond it, all partitions are verified again. */
  readonly notedMax?: number;
  /** How long writes may be paused for a switch, in milliseconds. Default 2,000. If that is not enough, the switch is retried. */
  readonly holdMsMax?: number;
}

/**
 * A proxy for a store that can be switched to another store while it is in use. During a migration, writes go to both stores, and
 * after the switch only to the target. A write is always acknowledged by the current store alone. Failed writes to the target are
 * noted for a later copy.
 */
export class SwitchableStore extends ForwardingStore implements CompleteStore {
  #held: HeldStore;
  readonly #clock: Clock;
  readonly #repeaterOptions: WriteRepeaterOptions;
  readonly #holdMsMax: number;
  #repeater: WriteRepeater | undefined;
  #limits: StoreLimits = {};
  /** The writes in flight. */
  readonly #changes = new Set<Promise<unknown>>();
  #deletes: Promise<void> = Promise.resolve();
  /** Set while writes are paused for a switch, and resolved when they may continue. */
  #hold: PromiseWithResolvers<void> | undefined;
  /** Previous stores that still have readers. */
  readonly #retired = new Set<HeldStore>();

  constructor(store: CompleteStore, clock: Clock, options: SwitchableStoreOptions = {}) {
    super();
    const { repeaterBytesMax = 33_554_432, notedMax = 100_000, holdMsMax = 2_000 } = options;
    this.#held = new HeldStore(store);
    this.#clock = clock;
    this.#repeaterOptions = { bytesMax: repeaterBytesMax, notedMax, batchMax: 500 };
    this.#holdMsMax = holdMsMax;
  }

  /** The store that currently serves requests. */
  get current(): CompleteStore {
    return this.#held.store;
  }

  get kind(): string {
    return this.current.kind;
  }

  get durability(): Durability {
    return this.current.durability;
  }

  open(): Promise<void> {
    return this.current.open();
  }

  async close(): Promise<void> {
    this.#repeater?.stop();
    await Promise.allSettled(this.#changes);
    await this.#held.close();
    // Errors from closing a previous store no longer matter.
    await Promise.allSettled(Array.from(this.#retired, (left) => left.close()));
  }

  // A write that is acknowledged after the repeater was set goes to the repeater. The copy finds earlier writes in the store.

  /** Columns are accepted in any case, because the store may be switched while they are on their way. */
  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return this.#change(async (store) => {
      let fates: readonly WriteFate[] = [];
      try {
        fates = await writeFragments(store, fragments);
        return fates;
      } finally {
        this.#repeater?.offer(fragments, fates);
      }
    });
  }

  setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    return this.#change(async (store) => {
      try {
        await store.setMetadata(hostId, metadata);
      } catch (error) {
        this.#repeater?.noteMetadata();
        throw error;
      }
      this.#repeater?.offerMetadata(hostId, metadata);
    });
  }

  importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    return this.#change((store) =>
      store
        .importPartition(partition, store.importsColumns ? fragments : inRows(fragments))
        .finally(() => this.#repeater?.noted.add(partition)),
    );
  }

  /** @throws {MigrationError} MIGRATION_UNDER_WAY while there is a second store, which would keep the samples */
  override deleteSamples(deletion: Deletion): Promise<void> {
    const done = this.#change(async () => {
      if (this.#repeater !== undefined)
        throw new MigrationError("MIGRATION_UNDER_WAY", "samples cannot be deleted during a migration");
      await super.deleteSamples(deletion);
    });
    this.#deletes = Promise.allSettled([this.#deletes, done]).then(() => {});
    return done;
  }

  /** Resolves when the deletes in progress have finished. A copy that began before that could bring their samples to the target. */
  get deletesEnded(): Promise<void> {
    return this.#deletes;
  }

  protected use<T>(work: (store: CompleteStore) => Promise<T>): Promise<T> {
    return this.#held.use(work);
  }

  protected stream<T>(work: (store: CompleteStore) => AsyncIterable<T>): AsyncGenerator<T> {
    return HeldStore.stream(() => this.#held, work);
  }

  configure(limits: StoreLimits): void {
    this.current.configure(limits);
    this.#limits = { ...this.#limits, ...limits };
  }

  /** Verifies the current store. This may take hours, so a switch aborts it and starts over on the new store. */
  override async verify(options: VerifyOptions = {}): Promise<VerifyResult> {
    const held = this.#held;
    const { retired } = held;
    const signal = options.signal === undefined ? retired : AbortSignal.any([retired, options.signal]);
    try {
      return await super.verify({ ...options, signal });
    } catch (error) {
      if (held === this.#held) throw error;
      return this.verify(options);
    }
  }

  /** The repeater that writes to the target, or undefined if there is no migration. */
  get repeater(): WriteRepeater | undefined {
    return this.#repeater;
  }

  /**
   * Starts sending all further writes to `target` as well. Earlier writes are only in the current store.
   *
   * @param target - an open store
   * @throws {MigrationError} MIGRATION_UNDER_WAY when there is a second store already
   */
  repeatWritesOn(target: CompleteStore): WriteRepeater {
    if (this.#repeater !== undefined)
      throw new MigrationError("MIGRATION_UNDER_WAY", "the store already repeats its writes on another");
    this.#repeater = new WriteRepeater(target, this.#repeaterOptions);
    return this.#repeater;
  }

  /** Stops the dual writes, and drops those that are queued for the target. */
  stopRepeating(): void {
    this.#repeater?.stop();
    this.#repeater = undefined;
  }

  /** Resolves when the writes in flight have reached both stores, or have been noted for a later copy. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#changes);
    await this.#repeater?.settled();
  }

  /**
   * Switches to `target` if it has all data. It pauses writes, waits until those in flight have reached both stores,
   * and then resumes them on the target alone. The source is closed when its last reader has finished.
   *
   * @param commit - called at the point of no return, with writes held; when it rejects nothing has changed
   * @returns false if the target lacks data or writes did not settle in time; the source then stays in use
   * @throws what `commit` throws
   */
  async switchTo(target: CompleteStore, commit: () => Promise<void>): Promise<boolean> {
    const repeater = this.#repeater;
    if (repeater === undefined || this.#hold !== undefined) return false;
    this.#hold = Promise.withResolvers();
    try {
      const isSettled = await isDoneWithin(this.#clock, this.#holdMsMax, this.settled());
      if (!isSettled || !repeater.isWhole || this.#repeater !== repeater) return false;
      await commit();
      target.configure(this.#limits);
      const before = this.#held;
      this.#held = new HeldStore(target);
      this.#repeater = undefined;
      this.#retired.add(before);
      const forget = (): unknown => this.#retired.delete(before);
      before.retire().then(forget, forget);
      return true;
    } finally {
      this.#hold.resolve();
      this.#hold = undefined;
    }
  }

  async #change<T>(work: (store: CompleteStore) => Promise<T>): Promise<T> {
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

/** The store may be switched while columns are on their way to it. */
async function* inRows(fragments: AsyncIterable<Fragment>): AsyncGenerator<Fragment> {
  for await (const fragment of fragments) yield* hasColumns(fragment) ? rowsOf(fragment) : [fragment];
}
