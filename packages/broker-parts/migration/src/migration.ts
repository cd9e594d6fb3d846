import { Backoff, type Clock, monotonicNow, sleep } from "@mon/base";
import { blockMs, type Fragment, type MetricStore, type Partition, StoreError } from "@mon/store";
import { compare } from "./compare.ts";
import { MigrationError } from "./errors.ts";
import { copyMetadata } from "./metadata.ts";
import type { Mirror } from "./mirror.ts";
import { type MigrationProgress, ProgressMeter } from "./progress.ts";
import { unlessAborted } from "./promise-races.ts";
import { RateLimiter } from "./rate-limiter.ts";
import type { MigrationJournal, MigrationRecord } from "./record.ts";
import type { SwitchableStore } from "./switchable-store.ts";
import { Windows } from "./windows.ts";

/** What a migration works with. */
export interface MigrationDeps {
  /** Stands for the store that data comes from. */
  readonly store: SwitchableStore;
  /** The store that the data moves to, open. The caller closes it when the migration ends without a switch. */
  readonly target: MetricStore;
  readonly journal: MigrationJournal;
  readonly clock: Clock;
  /** How long the data of a host is kept: what is older is not copied. In milliseconds. */
  readonly retentionMs: (hostId: string) => number;
  /** Asked before the switch whether the first store can be done without: a queue beside it may have to be drained. */
  readonly isReady?: () => Promise<boolean>;
}

/** How a migration goes about. */
export interface MigrationOptions {
  /** Partitions under way at a time. Default 4. */
  readonly concurrency?: number;
  /** Length of the stretches of time that are copied one after the other, in milliseconds. Default 6 hours. */
  readonly windowMs?: number;
  /** How long after its end a block is packed in the target, in milliseconds. Default 600,000. */
  readonly closedAfterMs?: number;
}

/** How often a partition that lacks something is copied again before the migration gives up. */
const repairsMax = 5;

/** The wait before what failed is tried again: it doubles up to the second. */
const retryDelayMsMin = 250;
const retryDelayMsMax = 15_000;

/** How far clocks may be apart: what is this close to the end of its retention may have expired in the target. */
const skewMsMax = 30_000;

/**
 * Moves what a store has to another one, while it is written to and read: dual writes, copy, verification, switch.
 *
 * A record says how far it is. A migration that was cut, at whatever instant, goes on from its record with {@link run};
 * until the switch the first store has everything, and a cancelled migration has changed nothing of it.
 */
export class Migration {
  readonly #deps: MigrationDeps;
  readonly #concurrency: number;
  readonly #windowMs: number;
  readonly #closedAfterMs: number;
  readonly #meter: ProgressMeter;
  readonly #end = new AbortController();
  #record: MigrationRecord;
  #limiter: RateLimiter;
  #running: Promise<void> | undefined;

  /** @param record - of a migration that begins, or of one that goes on */
  constructor(deps: MigrationDeps, record: MigrationRecord, options: MigrationOptions = {}) {
    const { concurrency = 4, windowMs = 21_600_000, closedAfterMs = 600_000 } = options;
    this.#deps = deps;
    this.#record = record;
    this.#concurrency = concurrency;
    this.#windowMs = windowMs;
    this.#closedAfterMs = closedAfterMs;
    this.#limiter = new RateLimiter(deps.clock, record.bytesPerSecondMax ?? Number.POSITIVE_INFINITY);
    this.#meter = new ProgressMeter(monotonicNow(deps.clock));
  }

  get record(): MigrationRecord {
    return this.#record;
  }

  get progress(): MigrationProgress {
    const backlogBytes = this.#deps.store.mirror?.backlogBytes ?? 0;
    return { ...this.#meter.progress(monotonicNow(this.#deps.clock)), record: this.#record, backlogBytes };
  }

  /** Changes how fast it copies, from now on. Undefined for as fast as it goes. */
  async setRate(bytesPerSecondMax: number | undefined): Promise<void> {
    this.#limiter = new RateLimiter(this.#deps.clock, bytesPerSecondMax ?? Number.POSITIVE_INFINITY);
    await this.#save({ bytesPerSecondMax });
  }

  /**
   * Runs until the switch. What a store cannot do now is tried again, without end.
   *
   * @throws {MigrationError} MIGRATION_CANCELLED, MIGRATION_TARGET_DIFFERS; MIGRATION_UNDER_WAY when another one is
   * @throws what a store throws that trying again will not change, or the journal; it may be run again
   * @throws the reason that {@link halt} was given
   */
  run(): Promise<void> {
    this.#running ??= this.#run();
    return this.#running;
  }

  /**
   * Gives it up: the store stands for what it stood for, and no second one is written to. The target keeps what it got.
   *
   * @returns false when it was too late: it has been switched
   */
  async cancel(): Promise<boolean> {
    await this.halt(new MigrationError("MIGRATION_CANCELLED", "the migration was cancelled"));
    if (this.#record.phase === "switched") return false;
    await this.#deps.journal.clear();
    return true;
  }

  /** Leaves off, for this time; the record stays, so that it can go on. Resolves when nothing is under way. */
  async halt(reason: Error): Promise<void> {
    this.#end.abort(reason);
    // The caller of `run` gets the error.
    await this.#running?.catch(() => {});
  }

  async #run(): Promise<void> {
    const { store, target, clock } = this.#deps;
    const { signal } = this.#end;
    signal.throwIfAborted();
    const mirror = store.mirrorTo(target);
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
      for (;;) {
        await this.#mend(mirror);
        const switchedAtMs = clock.now();
        const commit = (): Promise<void> => this.#commit(switchedAtMs);
        const isReady = await this.#retried(async () => (await this.#deps.isReady?.()) ?? true);
        if (isReady && (await store.switchTo(target, commit))) return;
        await sleep(clock, retryDelayMsMin, signal);
      }
    } catch (error) {
      if (this.#record.phase !== "switched") store.unmirror();
      throw error;
    }
  }

  async #commit(switchedAtMs: number): Promise<void> {
    this.#end.signal.throwIfAborted();
    try {
      await this.#save({ phase: "switched", switchedAtMs });
    } catch (error) {
      // It may have been noted all the same, and the first store goes on.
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
      // A week of reports that are not packed may be more than the target holds.
      const packed = (): Promise<unknown> => target.pack(clock.now() - this.#closedAfterMs);
      // That takes minutes, and ends by itself when the target is closed.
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

  /** Copies what the mirror has noted, until it has noted nothing. */
  async #mend(mirror: Mirror): Promise<void> {
    const { store, target } = this.#deps;
    const { signal } = this.#end;
    while (!mirror.isWhole) {
      const isOverflown = mirror.noted.isOverflown;
      const noted = mirror.noted.takeAll();
      await this.#each(noted, async (partition) => {
        await this.#copy(partition);
        await this.#verify(partition);
      });
      if (mirror.takeMetadataNote()) await this.#retried(() => copyMetadata(store, target, signal));
      if (isOverflown) await this.#verifyAll();
      await store.settled();
      signal.throwIfAborted();
      if (noted.length === 0) return;
    }
  }

  async #windows(): Promise<Windows> {
    return this.#retried(() => Windows.of(this.#deps.store, this.#windowMs));
  }

  /** Runs work for each partition, some at a time; what fails for now is tried again. */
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
    if (this.#isPast(partition)) return;
    await this.#deps.target.importPartition(partition, this.#fragmentsOf(partition));
  }

  async *#fragmentsOf(partition: Partition): AsyncGenerator<Fragment> {
    const { store } = this.#deps;
    const { signal } = this.#end;
    try {
      for await (const fragment of store.exportPartition(partition)) {
        const { length } = fragment.bytes;
        await this.#limiter.take(length, signal);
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
      // What cannot be read cannot be moved; the rest is.
      if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
      this.#meter.damaged(`${partition.hostId}, block ${partition.blockStartMs}: ${error.message}`);
    }
  }

  async #verify(partition: Partition): Promise<void> {
    const { store, target } = this.#deps;
    const { signal } = this.#end;
    const { hostId, blockStartMs } = partition;
    for (let attempt = 0; ; attempt++) {
      if (this.#isPast(partition)) return;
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
      // It is written to faster than the target takes it, and is noted to be copied again before the switch.
      if (store.mirror?.noted.mayHave(partition) === true) return;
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

  /** Whether a partition is past retention: nothing rises from the dead (R26). */
  #isPast({ hostId, blockStartMs }: Partition): boolean {
    return blockStartMs + blockMs <= this.#keepFromMs(hostId);
  }

  /** Does something that may fail for now, until it succeeds. */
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
