import type { Logger } from "@mon/runtime";
import type { Maintenance, VerifyOptions, VerifyResult } from "@mon/store/internal";

/** How often closed blocks are packed, in milliseconds. */
const packIntervalMs = 60_000;

/**
 * The delay before the first trim, and the interval between trims, in milliseconds. The delay gives a broker in a cluster time to
 * learn whether its clock is right.
 */
const trimDelayMs = 10_000;
const trimIntervalMs = 300_000;

/** The delay before the first verification, and from the end of one to the next, in milliseconds. */
const verifyDelayMs = 60_000;
const verifyIntervalMs = 86_400_000;

/** How long after its end a block counts as closed, in milliseconds. Most late reports have arrived by then. */
const closingMs = 600_000;

/** What the upkeep of a store needs. */
export interface UpkeepDeps {
  readonly store: Maintenance;
  /** Whether the store removes expired data by itself, and so is not trimmed. */
  readonly expiresData: () => boolean;
  /** Returns the longest retention of any series. */
  readonly retentionMs: () => number;
  readonly now: () => number;
  /** Whether data may be deleted now. It may not while the clock is in doubt, or the retention may be outdated. */
  readonly mayDelete: () => boolean;
  /** Called after a verification that has found no damage. */
  readonly onIntact?: () => Promise<void>;
  readonly logger: Logger;
}

/**
 * Runs a store's periodic maintenance. It packs closed blocks and removes expired data, one task at a time. Independently, it has
 * the store verify its data at a low rate once a day.
 */
export class Upkeep {
  readonly #deps: UpkeepDeps;
  #timers: NodeJS.Timeout[] = [];
  #verifyTimer: NodeJS.Timeout | undefined;
  #verifying: Promise<unknown> = Promise.resolve();
  /** Aborts the current verification. */
  #verification = new AbortController();
  #running: Promise<void> = Promise.resolve();
  #isPackDue = false;
  /** Whether the delay before the first trim has passed. */
  #hasTrimmed = false;
  #isStopped = false;

  constructor(deps: UpkeepDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#timers = [
      setInterval(() => this.#beginPack(), packIntervalMs).unref(),
      setTimeout(() => this.trimNow(), trimDelayMs).unref(),
      setInterval(() => this.trimNow(), trimIntervalMs).unref(),
    ];
    this.#verifyAfter(verifyDelayMs);
  }

  /** Stops scheduling work. Running work ends by itself, or when the store is closed. */
  stop(): void {
    this.#isStopped = true;
    this.#verification.abort();
    for (const timer of this.#timers) clearInterval(timer);
    clearTimeout(this.#verifyTimer);
  }

  /** Removes what is past retention, after any work that is under way. */
  trimNow(): void {
    this.#hasTrimmed = true;
    this.#running = this.#running.then(() => this.#trim());
  }

  /** Trims after the store's expiry has changed, unless the first trim is still to come. */
  noteExpiry(): void {
    if (this.#hasTrimmed) this.trimNow();
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await this.#running;
    await this.#verifying;
  }

  /** Verifies the whole store. A verification that is under way is abandoned, because it may have passed new damage. */
  verifyNow(options: VerifyOptions = {}): Promise<VerifyResult> {
    clearTimeout(this.#verifyTimer);
    this.#verification.abort();
    const verification = new AbortController();
    this.#verification = verification;
    const signal = AbortSignal.any([verification.signal, ...(options.signal ? [options.signal] : [])]);
    const done = this.#verifying.then(() => this.#verify({ ...options, signal }));
    this.#verifying = done
      .catch((error: unknown) => {
        // The next round tries again; until then damage is found where it is read.
        if (!signal.aborted) this.#deps.logger.warn({ err: error }, "could not verify what is stored");
      })
      .then(() => {
        if (!verification.signal.aborted)
          this.#verifyAfter(signal.aborted ? verifyDelayMs : verifyIntervalMs);
      });
    return done;
  }

  #verifyAfter(delayMs: number): void {
    this.#verifyTimer = setTimeout(() => void this.verifyNow(), delayMs).unref();
  }

  async #verify(options: VerifyOptions): Promise<VerifyResult> {
    const { store, onIntact, logger } = this.#deps;
    const { bytes, damage } = await store.verify(options);
    if (damage.length > 0) logger.error({ bytes, damage }, "stored data is damaged");
    else if (bytes > 0) {
      await onIntact?.();
      logger.info({ bytes }, "verified the stored data");
    }
    return { bytes, damage };
  }

  #beginPack(): void {
    // Packing may take longer than its interval, so at most one run is queued.
    if (this.#isPackDue) return;
    this.#isPackDue = true;
    this.#running = this.#running.then(async () => {
      await this.#pack();
      this.#isPackDue = false;
    });
  }

  async #trim(): Promise<void> {
    const { store, retentionMs, now, expiresData, mayDelete, logger } = this.#deps;
    if (this.#isStopped || expiresData() || !mayDelete()) return;
    try {
      const { hostsRemoved, seriesRemoved } = await store.trim(now() - retentionMs());
      if (seriesRemoved > 0) logger.info({ hostsRemoved, seriesRemoved }, "removed what is past retention");
    } catch (error) {
      if (this.#isStopped) return;
      // The next round tries again; until then more is kept than needed.
      logger.warn({ err: error }, "could not remove what is past retention");
    }
  }

  async #pack(): Promise<void> {
    if (this.#isStopped) return;
    const { store, now, logger } = this.#deps;
    try {
      const { blocks, bytesBefore, bytesAfter } = await store.pack(now() - closingMs);
      if (blocks > 0) logger.info({ blocks, bytesBefore, bytesAfter }, "packed closed blocks");
    } catch (error) {
      // Closing the store interrupts packing, which is not a failure.
      if (this.#isStopped) return;
      // The next round tries again; until then the blocks take more room.
      logger.warn({ err: error }, "could not pack closed blocks");
    }
  }
}
