import { Backoff } from "@mon/base/internal";
import { StoreError } from "@mon/store";
import type { Expiry, StoreLimits } from "@mon/store/internal";
import type { Backend } from "./backend.ts";
import { Contents, type OthersListener } from "./contents.ts";
import { describeLoss } from "./database/damage.ts";
import { DiskProgress, hungAfterMs } from "./disk-progress.ts";
import { failureOf } from "./failure.ts";
import type { LevelStoreOptions } from "./options.ts";
import { DeleteHistory } from "./sharing/delete-history.ts";
import type { Predecessor } from "./sharing/succession.ts";
import type { Reserve } from "./storage.ts";
import type { ChunkMaker } from "./threads/chunk-maker.ts";

/** A logger for the store's background work. It is compatible with pino. */
export interface LevelStoreLogger {
  info(facts: object, message: string): void;
  warn(facts: object, message: string): void;
}

export interface ContentsKeeperDeps {
  readonly backend: Backend;
  readonly now: () => number;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly logger: LevelStoreLogger | undefined;
  readonly maker: ChunkMaker;
  readonly retentionMs: () => number;
  readonly expiry: () => Expiry | undefined;
  readonly options: Required<LevelStoreOptions>;
  /** Returns the current limits. */
  readonly limits: () => StoreLimits;
  readonly others: OthersListener;
  /** Aborted when the store closes: then nothing is reopened. */
  readonly closed: AbortSignal;
}

/** A period in which the store refuses writes. */
interface Outage {
  /** The message of the error that began the outage. */
  readonly failure: string;
  /** That message, plus the error of the last attempt to reopen. */
  reason: string;
  /** How long until the next attempt; writers should retry then. */
  retryDelayMs: number;
  /** The last record of the journal that was acknowledged, when the journal failed. */
  acknowledged: number | undefined;
  readonly recovery: Promise<void>;
}

/**
 * Keeps the contents of a store open. After a failure, it reopens the back end with back-off until it is writable again. Reads
 * work meanwhile, except during the reopening itself.
 */
export class ContentsKeeper {
  readonly backend: Backend;
  readonly progress: DiskProgress = new DiskProgress();
  readonly reserve: Reserve | undefined;
  readonly #deps: ContentsKeeperDeps;
  #isOpen = false;
  /** The store id of the contents that were loaded last; undefined before the first open. */
  #storeId: string | undefined;
  /** Undefined while the directory is not open: before `open`, after `close`, and for a moment while it is reopened. */
  #contents: Contents | undefined;
  #outage: Outage | undefined;
  #predecessor: Predecessor | undefined;
  readonly #history = new DeleteHistory();

  constructor(deps: ContentsKeeperDeps) {
    const { backend, logger } = deps;
    const directory = backend.location;
    this.#deps = deps;
    this.backend = backend;
    this.reserve = backend.createReserve({
      largestSegmentBytes: () =>
        this.#contents?.segments.all.reduce((max, { info }) => Math.max(max, info.bytes), 0) ?? 0,
      onChange: (reason) => {
        if (reason !== undefined)
          logger?.warn({ directory, reason }, "writes are refused until the disk has room");
        else this.#logIfWritable();
      },
    });
  }

  /** What can be read; undefined for a moment while it is reopened. */
  get contents(): Contents | undefined {
    return this.#contents;
  }

  /** The id of the directory's data; undefined before the first open. */
  get storeId(): string | undefined {
    return this.#storeId;
  }

  /** Why nothing can be written for now, and when to retry. */
  get outage(): Readonly<Pick<Outage, "reason" | "retryDelayMs">> | undefined {
    return this.#outage;
  }

  /** Why new data is refused: an outage, an interrupted journal, or a disk that has only the reserve left. */
  get refusal(): string | undefined {
    return this.#outage?.reason ?? this.#contents?.journal.interruption?.message ?? this.reserve?.refusal;
  }

  /** A message while the disk is hung. Writes are still queued then, up to their limit. */
  get hang(): string | undefined {
    if (!this.progress.isHung) return undefined;
    return `${this.backend.location}: the disk has not completed a write for more than ${hungAfterMs / 1_000} s`;
  }

  /** Descriptions of lost and unreadable data. */
  get damage(): readonly string[] {
    return this.#contents === undefined ? [] : damageOf(this.#contents);
  }

  /** @throws {StoreError} STORE_UNAVAILABLE while it is reopened */
  readable(): Contents {
    if (this.#contents !== undefined) return this.#contents;
    throw new StoreError(
      "STORE_UNAVAILABLE",
      (this.#storeId === undefined && this.#outage?.reason) ||
        `${this.backend.location}: the directory is being reopened, try again`,
    );
  }

  /** @throws {StoreError} STORE_UNAVAILABLE during an outage */
  writable(): Contents {
    const contents = this.readable();
    if (this.#outage === undefined) return contents;
    throw new StoreError("STORE_UNAVAILABLE", this.#outage.reason);
  }

  /** Opens the directory, even if it is only readable. @throws {StoreError} as `EngineStore.open` */
  async open(): Promise<void> {
    await this.withReserve(async () => {
      try {
        this.#contents = await this.#load();
      } catch (error) {
        const isUnavailable = error instanceof StoreError && error.code === "STORE_UNAVAILABLE";
        if (!isUnavailable || !this.backend.canOpenLater) throw error;
        this.#isOpen = true;
        return this.#beginOutage(error);
      }
      this.#isOpen = true;
      // If the disk is not writable, an outage has begun and the store is open for reading.
      await this.#contents.begin().catch(() => {});
    });
    await this.reserve?.start();
  }

  /** Runs work that must succeed on a full disk. */
  withReserve<T>(work: () => Promise<T>): Promise<T> {
    return this.reserve?.lend(work) ?? work();
  }

  /** Closes the directory. The signal `closed` must be aborted first. */
  async close(): Promise<void> {
    await this.#outage?.recovery;
    const contents = this.#contents;
    if (this.#outage === undefined && contents?.peers !== undefined)
      await this.withReserve(() => contents.handOver());
    this.#contents = undefined;
    this.#outage = undefined;
    await contents?.close();
    await this.reserve?.stop();
    await contents?.database.close();
  }

  /** Refuses writes with a reason until the back end has been reopened, and waits for that. */
  async reopen(failure: StoreError): Promise<void> {
    this.#beginOutage(failure);
    await this.#outage?.recovery;
  }

  async #load(): Promise<Contents> {
    const { now, logger, wait, maker, options, limits } = this.#deps;
    const directory = this.backend.location;
    const storage = await this.backend.open();
    const { database } = storage;
    try {
      const contents: Contents = await Contents.load({
        ...storage,
        location: directory,
        options,
        now,
        wait,
        maker,
        closed: this.#deps.closed,
        retentionMs: this.#deps.retentionMs,
        expiry: this.#deps.expiry,
        reserve: this.reserve,
        progress: this.progress,
        acknowledged: this.#outage?.acknowledged,
        predecessor: this.#predecessor,
        history: this.#history,
        others: this.#deps.others,
        onUpkeepRetry: (error) => {
          logger?.warn({ directory, error }, "the upkeep of the shared store has failed; it is repeated");
        },
        onUpgrade: () => {
          logger?.info({ directory }, "the directory now has format 3; its chunks are converted to segments");
        },
        onMergeRetry: (error) => {
          logger?.warn({ directory, error }, "segments could not be merged; they stay as they are");
        },
        onFlushRetry: (error) => {
          logger?.warn({ directory, error }, "the journal could not be flushed; it stays as it is");
        },
        onFailure: (failure) => {
          if (this.#contents !== undefined && this.#contents.database === database)
            this.#beginOutage(failure);
        },
      });
      // The limits may have changed while the directory was closed.
      contents.catalogue.configure(limits());
      this.#storeId = contents.storeId;
      const damage = damageOf(contents);
      if (damage.length > 0) logger?.warn({ directory, damage }, "stored data is damaged");
      return contents;
    } catch (error) {
      await database.close();
      throw failureOf(error, directory);
    }
  }

  #beginOutage(failure: StoreError): void {
    const { logger, options, closed } = this.#deps;
    const directory = this.backend.location;
    if (this.#outage !== undefined || !this.#isOpen || closed.aborted) return;
    logger?.warn(
      { directory, error: failure },
      "writes are refused until the directory can be written again",
    );
    const { reopenDelayMsMin, reopenDelayMsMax } = options;
    // LevelDB would hit the same unreadable table again, so reopening would only interrupt reads.
    const isLasting = failure.code === "STORE_CORRUPT";
    this.#outage = {
      failure: failure.message,
      reason: failure.message,
      retryDelayMs: isLasting ? reopenDelayMsMax : reopenDelayMsMin,
      acknowledged: undefined,
      recovery: isLasting ? Promise.resolve() : this.#recover(),
    };
  }

  /** Tries to reopen the directory until it works or the store is closed. Never rejects. */
  async #recover(): Promise<void> {
    const { wait, options, closed } = this.#deps;
    const backoff = new Backoff({ msMin: options.reopenDelayMsMin, msMax: options.reopenDelayMsMax });
    let delayMs = backoff.next();
    while (!closed.aborted) {
      try {
        await wait(delayMs, closed);
      } catch {
        // The store is being closed.
        return;
      }
      delayMs = backoff.next();
      if (this.#outage !== undefined) this.#outage.retryDelayMs = delayMs;
      if (await this.withReserve(() => this.#reopen())) return;
    }
  }

  /** @returns whether the directory is open and writable */
  async #reopen(): Promise<boolean> {
    const { logger } = this.#deps;
    const directory = this.backend.location;
    try {
      // LevelDB cannot be opened on a full disk. Without room, it is better to keep the old instance open for reads.
      const former = this.#contents;
      if (!former?.isOutdated) await this.backend.assertCanOpen();
      if (former !== undefined) {
        const { failure, durableSequence } = former.journal;
        if (this.#outage !== undefined && failure !== undefined) this.#outage.acknowledged = durableSequence;
        this.#predecessor = await former.close();
        this.#contents = undefined;
        await former.database.close();
      }
      this.#contents = await this.#load();
      await this.#contents.begin();
      this.#outage = undefined;
      this.#logIfWritable();
      return true;
    } catch (error) {
      const known = this.#outage?.reason;
      if (this.#outage !== undefined) {
        this.#outage.reason = `${this.#outage.failure}; on reopening: ${failureOf(error, directory).message}`;
      }
      // A shared store is tried every second.
      const isRepeated =
        (this.#contents?.peers !== undefined || this.backend.canOpenLater) && this.#outage?.reason === known;
      if (!isRepeated) logger?.warn({ directory, error }, "the directory cannot be written yet");
      return false;
    }
  }

  #logIfWritable(): void {
    const { logger } = this.#deps;
    const directory = this.backend.location;
    if (this.refusal === undefined) logger?.info({ directory }, "writes are taken again");
  }
}

function damageOf(contents: Contents): readonly string[] {
  const { losses, unreadable, segments } = contents;
  const ofSegments = segments.all.flatMap(({ damage, trailerDamage }) => damage ?? trailerDamage ?? []);
  return [...losses.open.map(describeLoss), ...ofSegments, ...unreadable];
}
