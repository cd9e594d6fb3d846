import { type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import { assertIntegers } from "./integer-bounds.ts";
import { type PendingWrite, WriteQueue } from "./write-queue.ts";

/** How fragments are gathered into flushes. */
export interface BatcherOptions {
  /** Maximum number of fragments in a flush, at least 1. Default 500. */
  readonly batchReportsMax: number;
  /** Maximum size of a flush in bytes, at least 1. A larger fragment is flushed alone. Default 1 MiB. */
  readonly batchBytesMax: number;
  /** Maximum number of concurrent flushes, at least 1. A flush that timed out counts until the store responds. Default 2. */
  readonly flushesInFlightMax: number;
  /** How long a flush waits for more fragments while the store is idle, in milliseconds. Default 0, which flushes at once. */
  readonly lingerMs: number;
  /**
   * How long a flush may take before its fragments are refused, in milliseconds, at least 1. Default 5,000. Queued fragments are
   * refused after this time plus `lingerMs`, so every fragment gets a result even if flushes hang.
   */
  readonly flushTimeoutMs: number;
}

/** The default options. */
export const defaultBatcherOptions: BatcherOptions = Object.freeze({
  batchReportsMax: 500,
  batchBytesMax: 1_048_576,
  flushesInFlightMax: 2,
  lingerMs: 0,
  flushTimeoutMs: 5_000,
});

/** The longest delay of a timer in Node.js. */
const timerMsMax = 2 ** 31 - 1;

/** Where the flushes of a {@link Batcher} go. */
export interface Destination<Item, Result> {
  /** Writes the items of one flush, and returns a result for each. */
  readonly write: (items: readonly Item[]) => Promise<readonly Result[]>;
  /** Returns the result of items whose flush has failed or timed out. */
  readonly failed: (reason: string) => Result;
  /** Whether flushes are messages to other brokers, whose cost hardly depends on their size. */
  readonly isRemote?: boolean;
}

/**
 * How long a message may wait for the response to the previous one, unless it is full, in milliseconds. Within these bounds, it is the
 * time by which the last response was slower than the fastest. That time is spent in queues, which fewer and larger messages shorten. A
 * distant broker is always slow, and waiting longer for it would gain nothing.
 */
const gatherMs = { least: 50, most: 1_000 } as const;

/**
 * Gathers items into flushes. While the destination is idle, items are written at once; those that arrive during a flush form
 * the next one. The queue has no limit of its own, so the caller must limit what it adds; see {@link ByteBudget}.
 */
export class Batcher<Item, Result> {
  readonly #destination: Destination<Item, Result>;
  readonly #clock: Clock;
  #options: BatcherOptions;
  readonly #queue = new WriteQueue<PendingWrite<Item, Result>>();
  /** Refuses fragments that have been queued too long. It is set while the queue is not empty. */
  #waitTimer: Timer | undefined;
  #inFlight = 0;
  #lingerTimer: Timer | undefined;
  #hasLingered = false;
  /** The duration of the fastest flush, and the time by which the last one was slower, in milliseconds. */
  #fastestMs = Number.POSITIVE_INFINITY;
  #delayMs = 0;
  #drained: (() => void)[] = [];

  /** @throws {RangeError} if an option is out of range */
  constructor(destination: Destination<Item, Result>, clock: Clock, options: BatcherOptions) {
    assertOptions(options);
    this.#destination = destination;
    this.#clock = clock;
    this.#options = options;
  }

  /**
   * Changes the options, also for fragments that are already queued.
   *
   * @throws {RangeError} if an option is out of range; the old options then stay in effect
   */
  configure(options: BatcherOptions): void {
    assertOptions(options);
    this.#options = options;
    this.#lingerTimer?.cancel();
    this.#lingerTimer = undefined;
    this.#waitTimer?.cancel();
    this.#waitTimer = undefined;
    this.#pump();
  }

  /** How long a fragment may wait for a flush, in milliseconds. */
  get #waitMsMax(): number {
    return Math.min(this.#options.lingerMs + this.#options.flushTimeoutMs, timerMsMax);
  }

  /** Number of fragments that wait for a flush. */
  get queued(): number {
    return this.#queue.length;
  }

  get flushesInFlight(): number {
    return this.#inFlight;
  }

  /** Adds fragments; they share a flush if they fit into one. */
  add(writes: readonly PendingWrite<Item, Result>[]): void {
    this.#queue.add(writes, monotonicNow(this.#clock));
    // The parts of a forwarded message are added one after another, and their copies then share a message too.
    if (this.#destination.isRemote) queueMicrotask(() => this.#pump());
    else this.#pump();
  }

  /** Flushes the queue without lingering, and resolves when no flush is in flight. */
  async drain(): Promise<void> {
    this.#hasLingered = true;
    this.#pump();
    if (this.queued === 0 && this.#inFlight === 0) return;
    await new Promise<void>((resolve) => this.#drained.push(resolve));
  }

  #pump(): void {
    while (this.queued > 0 && this.#inFlight < this.#options.flushesInFlightMax && this.#isFlushDue()) {
      void this.#flush(this.#take(this.#options.batchReportsMax, this.#options.batchBytesMax));
    }
    if (this.queued > 0)
      this.#waitTimer ??= this.#clock.setTimeout(() => this.#refuseExpired(), this.#waitMsMax);
    if (this.queued > 0 || this.#inFlight > 0) return;
    this.#waitTimer?.cancel();
    this.#waitTimer = undefined;
    this.#hasLingered = false;
    for (const resolve of this.#drained.splice(0)) resolve();
  }

  get #gatherMs(): number {
    if (!this.#destination.isRemote || this.#inFlight === 0) return 0;
    // The rest of the time that an item may be queued is left for a free slot.
    return Math.min(Math.max(gatherMs.least, this.#delayMs), gatherMs.most, this.#waitMsMax / 2);
  }

  /** Whether to flush now: the next flush is full, or has lingered long enough. Otherwise starts the linger timer. */
  #isFlushDue(): boolean {
    const { batchReportsMax, batchBytesMax } = this.#options;
    const lingerMs = Math.max(this.#options.lingerMs, this.#gatherMs);
    const isFull = this.queued >= batchReportsMax || this.#queue.bytes >= batchBytesMax;
    if (lingerMs === 0 || isFull || this.#hasLingered) return true;
    this.#lingerTimer ??= this.#clock.setTimeout(() => {
      this.#lingerTimer = undefined;
      this.#hasLingered = true;
      this.#pump();
    }, lingerMs);
    return false;
  }

  #take(reportsMax: number, bytesMax: number): PendingWrite<Item, Result>[] {
    const taken = this.#queue.take(reportsMax, bytesMax);
    // The next flush lingers again, unless the batcher is draining.
    if (this.queued === 0) {
      this.#hasLingered = this.#drained.length > 0;
      this.#lingerTimer?.cancel();
      this.#lingerTimer = undefined;
    }
    return taken;
  }

  /** Refuses the fragments that have been queued too long, and sets the timer for the oldest remaining one. */
  #refuseExpired(): void {
    this.#waitTimer = undefined;
    const fate = this.#destination.failed(`the store was busy with earlier writes for ${this.#waitMsMax} ms`);
    let waitedMs = this.#waitedMs();
    while (waitedMs !== undefined && waitedMs >= this.#waitMsMax) {
      for (const write of this.#take(1, 0)) write.landed(fate);
      waitedMs = this.#waitedMs();
    }
    if (waitedMs !== undefined)
      this.#waitTimer ??= this.#clock.setTimeout(() => this.#refuseExpired(), this.#waitMsMax - waitedMs);
  }

  /** How long the oldest queued fragment has waited. If the clock is set back, it waits at most twice the limit. */
  #waitedMs(): number | undefined {
    const { firstSinceMs } = this.#queue;
    return firstSinceMs === undefined ? undefined : Math.abs(monotonicNow(this.#clock) - firstSinceMs);
  }

  async #flush(writes: readonly PendingWrite<Item, Result>[]): Promise<void> {
    this.#inFlight++;
    const sinceMs = monotonicNow(this.#clock);
    const written = this.#written(writes);
    const fates = await this.#withTimeout(writes, written);
    for (let i = 0; i < writes.length; i++) writes[i]!.landed(fates[i]!);
    // A flush that timed out keeps its slot. Otherwise flushes would pile up on a store that hangs.
    await written;
    const tookMs = monotonicNow(this.#clock) - sinceMs;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    this.#delayMs = tookMs - this.#fastestMs;
    this.#inFlight--;
    this.#pump();
  }

  /** Returns the store's results, or a failure for every item if the store does not respond within `flushTimeoutMs`. */
  async #withTimeout(
    writes: readonly PendingWrite<Item, Result>[],
    written: Promise<readonly Result[]>,
  ): Promise<readonly Result[]> {
    const { flushTimeoutMs } = this.#options;
    let timer: Timer | undefined;
    const late = new Promise<readonly Result[]>((resolve) => {
      timer = this.#clock.setTimeout(
        () => resolve(this.#failures(writes, `the store did not answer within ${flushTimeoutMs} ms`)),
        flushTimeoutMs,
      );
    });
    const fates = await Promise.race([written, late]);
    timer?.cancel();
    return fates;
  }

  /** Writes a flush. Never rejects: an error becomes a failure for every item. */
  async #written(writes: readonly PendingWrite<Item, Result>[]): Promise<readonly Result[]> {
    try {
      const fates = await this.#destination.write(writes.map(({ item }) => item));
      if (fates.length === writes.length) return fates;
      return this.#failures(writes, `the store answered for ${fates.length} of ${writes.length} fragments`);
    } catch (error) {
      return this.#failures(writes, error instanceof Error ? error.message : String(error));
    }
  }

  #failures(writes: readonly unknown[], reason: string): readonly Result[] {
    const result = this.#destination.failed(reason);
    return writes.map(() => result);
  }
}

function assertOptions(options: BatcherOptions): void {
  assertIntegers(options, {
    batchReportsMax: [1, 1_000_000],
    batchBytesMax: [1, 2 ** 30],
    flushesInFlightMax: [1, 1_000],
    lingerMs: [0, timerMsMax],
    flushTimeoutMs: [1, timerMsMax],
  });
}
