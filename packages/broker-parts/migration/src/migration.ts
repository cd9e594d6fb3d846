import { Backoff, type Clock, monotonicNow, sleep, TokenBucket } from "@mon/base/internal";
import { blockMs, type Fragment, type Partition, StoreError } from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import { compare } from "./compare.ts";
import { MigrationError } from "./errors.ts";
import { copyMetadata } from "./metadata.ts";
import { type MigrationProgress, ProgressMeter } from "./progress.ts";
import { unlessAborted } from "./promise-races.ts";
import type { MigrationJournal, MigrationRecord } from "./record.ts";
import type { SwitchableStore } from "./switchable-store.ts";
import { Windows } from "./windows.ts";
import type { WriteRepeater } from "./write-repeater.ts";

export interface MigrationDeps {
  /** The store in use, which wraps the source until the switch. */
  readonly store: SwitchableStore;
  /** The store that the data moves to, open. The caller closes it when the migration ends without a switch. */
  readonly target: CompleteStore;
  readonly journal: MigrationJournal;
  readonly clock: Clock;
  /** Returns a host's retention in milliseconds. Older data is not copied. */
  readonly retentionMs: (hostId: string) => number;
  /** Called before the switch, to check that the source is no longer needed. For example, its queue may have to be drained. */
  readonly isReady?: () => Promise<boolean>;
  /** Called with each partition that the source cannot read in full. The target will not know that it lacks samples. */
  readonly onDamage?: (partition: Partition, reason: string) => Promise<void>;
}

/** Options of a {@link Migration}. */
export interface MigrationOptions {
  /** Partitions that are processed concurrently. Default 4. */
  readonly concurrency?: number;
  /** The length of the time windows that are copied one after another, in milliseconds. Default 6 hours. */
  readonly windowMs?: number;
  /** How long after its end a block is packed in the target, in milliseconds. Default 600,000. */
  readonly closedAfterMs?: number;
}

/** How often a partition that lacks something is copied again before the migration gives up. */
const repairsMax = 5;

/** The first and the longest retry delay. The delay doubles with each failure. */
const retryDelayMsMin = 250;
const retryDelayMsMax = 15_000;

/** The allowance for clock skew. Data this close to the end of its retention may already have expired in the target. */
const skewMsMax = 30_000;

/**
 * Migrates a store to another while it serves writes and reads: dual writes, copy, verification and switch.
 *
 * Progress is saved in a record, from which {@link run} resumes after an interruption at any point. Until the switch the source
 * has all data, and a cancelled migration leaves it unchanged.
 */
export class Migration {
  readonly #deps: MigrationDeps;
  readonly #concurrency: number;
  readonly #windowMs: number;
  readonly #closedAfterMs: number;
  readonly #meter: ProgressMeter;
  readonly #end = new AbortController();
  #record: MigrationRecord;
  readonly #limiter: TokenBucket | undefined;
  #running: Promise<void> | undefined;

  /** @param record - the initial record of a new migration, or the saved record of one to resume */
  constructor(deps: MigrationDeps, record: MigrationRecord, options: MigrationOptions = {}) {
    const { concurrency = 4, windowMs = 21_600_000, closedAfterMs = 600_000 } = options;
    this.#deps = deps;
    this.#record = record;
    this.#concurrency = concurrency;
    this.#windowMs = windowMs;
    this.#closedAfterMs = closedAfterMs;
    this.#limiter = limiterOf(record.bytesPerSecondMax, deps.clock);
    this.#meter = new ProgressMeter(monotonicNow(deps.clock));
  }

  get record(): MigrationRecord {
    return this.#record;
  }

  get progress(): MigrationProgress {
    const backlogBytes = this.#deps.store.repeater?.backlogBytes ?? 0;
    return { ...this.#meter.progress(monotonicNow(this.#deps.clock)), record: this.#record, backlogBytes };
  }

  /**
   * Runs until the switch. While a store is unavailable, the migration retries indefinitely.
   *
   * @throws {MigrationError} MIGRATION_CANCELLED, MIGRATION_TARGET_DIFFERS, or MIGRATION_UNDER_WAY if another one is running
   * @throws a non-retryable error of a store, or an error of the journal; the migration can be resumed from its record
   * @throws the reason that {@link halt} was given
   */
  run(): Promise<void> {
    this.#running ??= this.#run();
    return this.#running;
  }

  /**
   * Cancels the migration. The source stays in use, and dual writes stop. The target keeps the data that it has received.
   *
   * @returns false if the switch has already happened
   */
  async cancel(): Promise<boolean> {
    await this.halt(new MigrationError("MIGRATION_CANCELLED", "the migration was cancelled"));
    if (this.#record.phase === "switched") return false;
    await this.#deps.journal.clear();
    return true;
  }

  /** Pauses the migration and keeps its record, so that it can resume later. Resolves when all work in progress has stopped. */
  async halt(reason: Error): Promise<void> {
    this.#end.abort(reason);
    // The caller of `run` gets the error.
    await this.#running?.catch(() => {});
  }

  async #run(): Promise<void> {
    const { store, target, clock } = this.#deps;
    const { signal } = this.#end;
    signal.throwIfAborted();
    const repeater = store.repeatWritesOn(target);
    try {
      await this.#save({});
      await store.deletesEnded;
      if (this.#record.phase === "copying") {
        await this.#copyAll();
        await this.#retried(() => copyMetadata(store, target, signal));
        await this.#save({ phase: "verifying" });
      }
      await this.#verifyAll();
      await this.#retried(() => copyMetadata(store, target, signal));
      // A loss may have left no partition to copy.
      for (const { reason } of await this.#retried(() => store.lossRecords())) this.#meter.damaged(reason);
      for (;;) {
        await this.#repairTarget();
        await this.#copyNoted(repeater);
        const switchedAtMs = clock.now();
        const commit = (): Promise<void> => this.#commit(switchedAtMs);
        const isReady = await this.#retried(async () => (await this.#deps.isReady?.()) ?? true);
        if (isReady && (await store.switchTo(target, commit))) return;
        await sleep(clock, retryDelayMsMin, signal);
      }
    } catch (error) {
      if (this.#record.phase !== "switched") store.stopRepeating();
      throw error;
    }
  }

  async #commit(switchedAtMs: number): Promise<void> {
    this.#end.signal.throwIfAborted();
    try {
      await this.#save({ phase: "switched", switchedAtMs });
    } catch (error) {
      // The failed save may still have reached the disk. It is overwritten, because the source stays in use.
      await this.#save({});
      throw error;
    }
  }

  async #copyAll(): Promise<void> {
    const { store, target, clock } = this.#deps;
    const windows = await this.#windows();
    this.#meter.begin(windows.partitions, monotonicNow(clock));
    for (const { startMs, partitions } of windows.inOrder(this.#record.order)) {
      if (windows.isBehind(startMs, this.#record)) {
        this.#meter.skip(partitions);
        continue;
      }
      const found = await this.#retried(() => windows.of(store, startMs));
      await this.#each(found, (partition) => this.#copy(partition));
      await this.#save({ copiedWindowMs: startMs });
      // The target is packed after each window, because a week of unpacked reports may not fit into it.
      const packed = (): Promise<unknown> => target.pack(clock.now() - this.#closedAfterMs);
      // Packing can take minutes, so an abort does not wait for it. It ends by itself when the target is closed.
      await this.#retried(() => unlessAborted(packed(), this.#end.signal));
    }
  }

  async #verifyAll(): Promise<void> {
    const { store, clock } = this.#deps;
    const windows = await this.#windows();
    this.#meter.begin(windows.partitions, monotonicNow(clock));
    for (const { startMs } of windows.inOrder(this.#record.order)) {
      const partitions = await this.#retried(() => windows.of(store, startMs));
      await this.#each(partitions, (partition) => this.#verify(partition));
      await this.#save({});
    }
  }

  /** If the target has lost data during the migration, copies it again. Such a loss must not be reported after the switch. */
  async #repairTarget(): Promise<void> {
    const { store, target } = this.#deps;
    const all = await this.#retried(() => target.lossRecords());
    const losses = all.filter(({ range }) => range.endMs >= this.#record.startedAtMs);
    if (losses.length === 0) return;
    // This comes first, because a damaged part may still answer reads from a cache.
    for (const { id } of losses) await this.#retried(() => target.endLoss(id));
    await this.#verifyAll();
    await this.#retried(() => copyMetadata(store, target, this.#end.signal));
  }

  /** Copies the partitions whose dual writes failed or were skipped, until none are left. */
  async #copyNoted(repeater: WriteRepeater): Promise<void> {
    const { store, target } = this.#deps;
    const { signal } = this.#end;
    while (!repeater.isWhole) {
      const isOverflown = repeater.noted.isOverflown;
      const noted = repeater.noted.takeAll();
      await this.#each(noted, async (partition) => {
        await this.#copy(partition);
        await this.#verify(partition);
      });
      if (repeater.takeMetadataNote()) await this.#retried(() => copyMetadata(store, target, signal));
      if (isOverflown) await this.#verifyAll();
      await store.settled();
      signal.throwIfAborted();
      if (noted.length === 0) return;
    }
  }

  async #windows(): Promise<Windows> {
    return this.#retried(() => Windows.of(this.#deps.store, this.#windowMs));
  }

  /** Runs work for each partition with limited concurrency, and retries while a store is unavailable. */
  async #each(
    partitions: readonly Partition[],
    work: (partition: Partition) => Promise<void>,
  ): Promise<void> {
    const open = new Set<Promise<void>>();
    let failure: { readonly error: unknown } | undefined;
    for (const partition of partitions) {
      const done: Promise<void> = this.#retried(() => work(partition)).then(
        () => {
          this.#meter.partition();
          open.delete(done);
        },
        (error: unknown) => {
          failure ??= { error };
          open.delete(done);
        },
      );
      open.add(done);
      while (open.size >= this.#concurrency) await Promise.race(open);
      if (failure !== undefined) break;
    }
    await Promise.all(open);
    if (failure !== undefined) throw failure.error;
  }

  async #copy(partition: Partition): Promise<void> {
    if (this.#isExpired(partition)) return;
    await this.#deps.target.importPartition(partition, this.#fragmentsOf(partition));
  }

  async *#fragmentsOf(partition: Partition): AsyncGenerator<Fragment> {
    const { store } = this.#deps;
    const { signal } = this.#end;
    try {
      for await (const fragment of store.exportPartition(partition)) {
        const { length } = fragment.bytes;
        const waitMs = this.#limiter?.take(length, monotonicNow(this.#deps.clock)) ?? 0;
        // Timers are not precise enough for shorter waits, which the bucket adds to the next one.
        if (waitMs >= 4) await sleep(this.#deps.clock, waitMs, signal);
        signal.throwIfAborted();
        this.#record = {
          ...this.#record,
          fragments: this.#record.fragments + 1,
          bytes: this.#record.bytes + length,
        };
        this.#meter.copied(length);
        yield fragment;
      }
    } catch (error) {
      // Corrupt data is reported and skipped, and the rest is moved.
      if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
      this.#meter.damaged(`${partition.hostId}, block ${partition.blockStartMs}: ${error.message}`);
      await this.#deps.onDamage?.(partition, error.message);
    }
  }

  async #verify(partition: Partition): Promise<void> {
    const { store, target } = this.#deps;
    const { signal } = this.#end;
    const { hostId, blockStartMs } = partition;
    for (let attempt = 0; ; attempt++) {
      if (this.#isExpired(partition)) return;
      const stretch = {
        hostId,
        startMs: Math.max(blockStartMs, this.#keepFromMs(hostId)),
        endMs: blockStartMs + blockMs - 1,
      };
      const { lacking, samples, missing } = await compare(store, target, stretch, {
        signal,
        settled: () => store.settled(),
      });
      for (const part of missing) this.#meter.damaged(`${hostId}, block ${blockStartMs}: ${part}`);
      if (lacking === 0) {
        this.#meter.verified(samples);
        return;
      }
      // The partition is written faster than the target accepts it. The repeater has marked it to be copied again before the
      // switch.
      if (store.repeater?.noted.mayHave(partition) === true) return;
      if (attempt === repairsMax)
        throw new MigrationError(
          "MIGRATION_TARGET_DIFFERS",
          `the target lacks ${lacking} of ${samples} samples of block ${blockStartMs} of ${hostId} after ${attempt} copies`,
        );
      this.#record = { ...this.#record, repaired: this.#record.repaired + 1 };
      await this.#copy(partition);
    }
  }

  #keepFromMs(hostId: string): number {
    return this.#deps.clock.now() + skewMsMax - this.#deps.retentionMs(hostId);
  }

  /** Whether a partition is past its retention. Copying it would bring expired data back (R26). */
  #isExpired({ hostId, blockStartMs }: Partition): boolean {
    return blockStartMs + blockMs <= this.#keepFromMs(hostId);
  }

  /** Runs work, and retries it with backoff while a store is unavailable. */
  async #retried<T>(work: () => Promise<T>): Promise<T> {
    const { clock } = this.#deps;
    const { signal } = this.#end;
    const backoff = new Backoff({ msMin: retryDelayMsMin, msMax: retryDelayMsMax });
    for (;;) {
      signal.throwIfAborted();
      try {
        const result = await work();
        this.#meter.waitsFor(undefined);
        return result;
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof StoreError && error.code === "STORE_UNAVAILABLE")) throw error;
        this.#meter.waitsFor(error.message);
      }
      await sleep(clock, backoff.next(), signal);
    }
  }

  async #save(change: Partial<MigrationRecord>): Promise<void> {
    const record = { ...this.#record, ...change };
    await this.#deps.journal.save(record);
    this.#record = { ...record, fragments: this.#record.fragments, bytes: this.#record.bytes };
  }
}

/** Creates a bucket that allows no burst, or none for an unlimited rate. */
function limiterOf(bytesPerSecond: number | undefined, clock: Clock): TokenBucket | undefined {
  return bytesPerSecond === undefined ? undefined : new TokenBucket(bytesPerSecond, monotonicNow(clock), 0);
}
