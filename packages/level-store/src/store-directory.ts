import { statfs } from "node:fs/promises";
import { Backoff } from "@mon/base/internal";
import { StoreError } from "@mon/store";
import type { Expiry, StoreLimits } from "@mon/store/internal";
import type { ChunkMaker, LevelStoreOptions } from "@mon/store-engine/internal";
import { Contents, DiskProgress, describeLoss, failureOf, hungAfterMs } from "@mon/store-engine/internal";
import { DirectorySize } from "./database/directory-size.ts";
import { filesOf, LevelDatabase } from "./database/level-database.ts";
import { DiskReserve, reserveFileName } from "./disk-reserve.ts";

/** A logger for the store's background work. It is compatible with pino. */
export interface LevelStoreLogger {
  info(facts: object, message: string): void;
  warn(facts: object, message: string): void;
}

/** What a directory is opened with. */
export interface StoreDirectoryDeps {
  readonly directory: string;
  readonly now: () => number;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly logger: LevelStoreLogger | undefined;
  readonly maker: ChunkMaker;
  readonly retentionMs: () => number;
  readonly expiry: () => Expiry | undefined;
  readonly options: Required<LevelStoreOptions>;
  readonly keepsReserve: boolean;
  /** Returns the current limits. */
  readonly limits: () => StoreLimits;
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
 * The disk space that opening needs in addition to the log: a manifest, a table's index, the first batch and the first record.
 */
const openingBytes = 256 * 1024;

/**
 * Manages the directory of a store. After a failure, it reopens the directory with back-off until it is writable again. Reads
 * work meanwhile, except during the reopening itself.
 */
export class StoreDirectory {
  readonly size: DirectorySize;
  readonly progress: DiskProgress = new DiskProgress();
  readonly reserve: DiskReserve | undefined;
  readonly #deps: StoreDirectoryDeps;
  #isOpen = false;
  /** The store id of the contents that were loaded last; undefined before the first open. */
  #storeId: string | undefined;
  /** Undefined while the directory is not open: before `open`, after `close`, and for a moment while it is reopened. */
  #contents: Contents | undefined;
  #outage: Outage | undefined;
  /** Damaged tables of LevelDB, which are verified whole and repaired when the directory is reopened. */
  readonly #suspects = new Set<number>();

  constructor(deps: StoreDirectoryDeps) {
    const { directory, now, logger } = deps;
    this.#deps = deps;
    this.size = new DirectorySize(
      async () => (await filesOf(directory)).filter(({ name }) => name !== reserveFileName),
      now,
    );
    if (!deps.keepsReserve) return;
    this.reserve = new DiskReserve({
      directory,
      now,
      storeBytes: () => this.size.bytes(),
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

  /** Why new data is refused: an outage, or a disk that has only the reserve left. */
  get refusal(): string | undefined {
    return this.#outage?.reason ?? this.reserve?.refusal;
  }

  /** A message while the disk is hung. Writes are still queued then, up to their limit. */
  get hang(): string | undefined {
    if (!this.progress.isHung) return undefined;
    return `${this.#deps.directory}: the disk has not completed a write for more than ${hungAfterMs / 1_000} s`;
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
      `${this.#deps.directory}: the directory is being reopened, try again`,
    );
  }

  /** @throws {StoreError} STORE_UNAVAILABLE during an outage */
  writable(): Contents {
    const contents = this.readable();
    if (this.#outage === undefined) return contents;
    throw new StoreError("STORE_UNAVAILABLE", this.#outage.reason);
  }

  /** Opens the directory, even if it is only readable. @throws {StoreError} as `LevelStore.open` */
  async open(): Promise<void> {
    await this.withReserve(async () => {
      this.#contents = await this.#load();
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
    this.#contents = undefined;
    this.#outage = undefined;
    await contents?.close();
    await this.reserve?.stop();
    await contents?.database.close();
  }

  /** Reopens the directory without damaged tables, so that LevelDB neither reads them nor copies their content to new tables. */
  async takeOutOfUse(suspects: readonly number[]): Promise<void> {
    if (suspects.length === 0) return;
    const { directory, logger } = this.#deps;
    logger?.warn({ directory, suspects }, "stored data is damaged");
    for (const suspect of suspects) this.#suspects.add(suspect);
    this.#beginOutage(
      new StoreError("STORE_UNAVAILABLE", `${directory}: a damaged table is taken out of use`),
    );
    await this.#outage?.recovery;
  }

  async #load(): Promise<Contents> {
    const { directory, now, logger, wait, maker, options, limits } = this.#deps;
    const database = await LevelDatabase.open(directory, options, this.#suspects);
    this.#suspects.clear();
    try {
      const contents: Contents = await Contents.load({
        database,
        options,
        now,
        wait,
        maker,
        retentionMs: this.#deps.retentionMs,
        expiry: this.#deps.expiry,
        reserve: this.reserve,
        progress: this.progress,
        acknowledged: this.#outage?.acknowledged,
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
    const { directory, logger, options, closed } = this.#deps;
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
    const { directory, logger } = this.#deps;
    try {
      // LevelDB cannot be opened on a full disk. Without room, it is better to keep the old instance open for reads.
      await this.#assertRoom();
      const former = this.#contents;
      if (former !== undefined) {
        const { failure, durableSequence } = former.journal;
        if (this.#outage !== undefined && failure !== undefined) this.#outage.acknowledged = durableSequence;
        await former.close();
        this.#contents = undefined;
        await former.database.close();
      }
      this.#contents = await this.#load();
      await this.#contents.begin();
      this.#outage = undefined;
      this.#logIfWritable();
      return true;
    } catch (error) {
      if (this.#outage !== undefined) {
        this.#outage.reason = `${this.#outage.failure}; on reopening: ${failureOf(error, directory).message}`;
      }
      logger?.warn({ directory, error }, "the directory cannot be written yet");
      return false;
    }
  }

  #logIfWritable(): void {
    const { directory, logger } = this.#deps;
    if (this.refusal === undefined) logger?.info({ directory }, "writes are taken again");
  }

  /** Opening converts LevelDB's log into a table, so it needs free space of the log's size. */
  async #assertRoom(): Promise<void> {
    const { directory } = this.#deps;
    const files = await filesOf(directory);
    const logBytes = files.reduce((sum, { name, bytes }) => (name.endsWith(".log") ? sum + bytes : sum), 0);
    const { bavail, bsize } = await statfs(directory);
    const needed = logBytes + openingBytes;
    if (bavail * bsize >= needed) return;
    throw new StoreError(
      "STORE_UNAVAILABLE",
      `${directory}: the disk is full: reopening needs ${needed} bytes, ${bavail * bsize} are free`,
    );
  }
}

/** The database of contents that a {@link StoreDirectory} has loaded. */
export function databaseOf(contents: Contents): LevelDatabase {
  return contents.database as LevelDatabase;
}

function damageOf(contents: Contents): readonly string[] {
  const { losses, unreadable, segments } = contents;
  const ofSegments = segments.all.flatMap(({ damage, trailerDamage }) => damage ?? trailerDamage ?? []);
  return [...losses.open.map(describeLoss), ...ofSegments, ...unreadable];
}
