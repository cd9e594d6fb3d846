import { type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import type { Fragment, WriteFate } from "@mon/store";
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

/** Writes the fragments of one flush, and returns a result for each. */
export type Write = (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;

/**
 * Gathers fragments into flushes. While the store is idle, fragments are written at once; those that arrive during a flush form
 * the next one. The queue has no limit of its own, so the caller must limit what it adds; see {@link ByteBudget}.
 */
export class Batcher {
  readonly #write: Write;
  readonly #clock: Clock;
  #options: BatcherOptions;
  readonly #queue = new WriteQueue();
  /** Refuses fragments that have been queued too long. It is set while the queue is not empty. */
  #waitTimer: Timer | undefined;
  #inFlight = 0;
  #lingerTimer: Timer | undefined;
  #hasLingered = false;
  #drained: (() => void)[] = [];

  /** @throws {RangeError} if an option is out of range */
  constructor(write: Write, clock: Clock, options: BatcherOptions) {
    assertOptions(options);
    this.#write = write;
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
  add(writes: readonly PendingWrite[]): void {
    this.#queue.add(writes, monotonicNow(this.#clock));
    this.#pump();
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

  /**
   * Whether to flush now: the next flush is full, `lingerMs` has passed, or lingering is off. Otherwise starts the linger timer.
   */
  #isFlushDue(): boolean {
    const { lingerMs, batchReportsMax, batchBytesMax } = this.#options;
    const isFull = this.queued >= batchReportsMax || this.#queue.bytes >= batchBytesMax;
    if (lingerMs === 0 || isFull || this.#hasLingered) return true;
    this.#lingerTimer ??= this.#clock.setTimeout(() => {
      this.#lingerTimer = undefined;
      this.#hasLingered = true;
      this.#pump();
    }, lingerMs);
    return false;
  }

  #take(reportsMax: number, bytesMax: number): PendingWrite[] {
    const taken = this.#queue.take(reportsMax, bytesMax);
    // The next flush lingers again, unless the batcher is draining.
    if (this.queued === 0) this.#hasLingered = this.#drained.length > 0;
    return taken;
  }

  /** Refuses the fragments that have been queued too long, and sets the timer for the oldest remaining one. */
  #refuseExpired(): void {
    this.#waitTimer = undefined;
    const fate = retry(`the store was busy with earlier writes for ${this.#waitMsMax} ms`);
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

  async #flush(writes: readonly PendingWrite[]): Promise<void> {
    this.#inFlight++;
    const written = this.#written(writes);
    const fates = await this.#withTimeout(writes, written);
    for (let i = 0; i < writes.length; i++) writes[i]!.landed(fates[i]!);
    // A flush that timed out keeps its slot. Otherwise flushes would pile up on a store that hangs.
    await written;
    this.#inFlight--;
    this.#pump();
  }

  /** Returns the store's results, or `retry` for every fragment if the store does not respond within `flushTimeoutMs`. */
  async #withTimeout(
    writes: readonly PendingWrite[],
    written: Promise<readonly WriteFate[]>,
  ): Promise<readonly WriteFate[]> {
    const { flushTimeoutMs } = this.#options;
    let timer: Timer | undefined;
    const late = new Promise<readonly WriteFate[]>((resolve) => {
      timer = this.#clock.setTimeout(
        () => resolve(retries(writes, `the store did not answer within ${flushTimeoutMs} ms`)),
        flushTimeoutMs,
      );
    });
    const fates = await Promise.race([written, late]);
    timer?.cancel();
    return fates;
  }

  /** Writes a flush. Never rejects: an error becomes a `retry` result for every fragment. */
  async #written(writes: readonly PendingWrite[]): Promise<readonly WriteFate[]> {
    try {
      const fates = await this.#write(writes.map(({ fragment }) => fragment));
      if (fates.length === writes.length) return fates;
      return retries(writes, `the store answered for ${fates.length} of ${writes.length} fragments`);
    } catch (error) {
      return retries(writes, error instanceof Error ? error.message : String(error));
    }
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

function retries(writes: readonly PendingWrite[], reason: string): readonly WriteFate[] {
  const fate = retry(reason);
  return writes.map(() => fate);
}

function retry(reason: string): WriteFate {
  return { status: "retry", reason, retryDelayMs: 1_000 };
}
