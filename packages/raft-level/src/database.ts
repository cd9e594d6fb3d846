import { channel } from "node:diagnostics_channel";
import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { restrictDirectory, syncDirectory } from "@mon/base/node";
import { DirectoryLock, levelFiles } from "@mon/level-directory/internal";
import { type Examination, examine } from "@mon/leveldb-check/internal";
import type { RaftError } from "@mon/raft";
import { Level } from "level";
import { corrupt, failureOf, isMissing, lockFailure } from "./failure.ts";
import { decodeHead, encodeHead, type Head, initialHead } from "./head.ts";
import { HighWaterFile } from "./high-water.ts";
import { headKey } from "./key.ts";
import { makeDirectories } from "./make-directories.ts";
import type { LevelStorageOptions } from "./options.ts";

/** A LevelDB with binary keys. In Node, `level` is classic-level, whose extra methods are missing from the types of `level`. */
type BinaryLevel = Level<Uint8Array, Uint8Array> & {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
};

/** A batch of operations that LevelDB applies atomically. */
export type NativeBatch = ReturnType<BinaryLevel["batch"]>;

/** A consistent view for reads. */
export type Snapshot = ReturnType<BinaryLevel["snapshot"]>;

/** The key range [gte, lt). */
export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** Deleted keys are left to LevelDB's own compaction until they take more space than this many table files. */
const deadTables = 4;
const chunkEntries = 1_000;
const chunkBytes = 256 * 1024;

/** Publishes the duration of each synced write: `{ durationMs }`. */
const syncs = channel("mon:raft-level:sync");

/**
 * The open, locked and verified LevelDB of a storage directory. Every write is a synced, numbered batch that ends with the
 * {@link Head} record. Batches are written sequentially. Errors are {@link RaftError}s.
 *
 * After the first failed write or sync every later write is refused, as by LevelDB itself, until the directory is opened again.
 * Opening writes the content of LevelDB's log to a table and syncs that, so everything read afterwards is durable.
 */
export class Database {
  readonly directory: string;
  /** The result of verifying LevelDB's files before they were opened. */
  readonly examination: Examination;
  readonly #lock: DirectoryLock;
  readonly #level: BinaryLevel;
  readonly #highWater: HighWaterFile;
  readonly #deadBytesMax: number;
  #head: Head;
  #failure: RaftError | undefined;
  #queue: Promise<void> = Promise.resolve();

  private constructor(
    directory: string,
    parts: {
      lock: DirectoryLock;
      level: BinaryLevel;
      highWater: HighWaterFile;
      deadBytesMax: number;
      head: Head;
      examination: Examination;
    },
  ) {
    this.directory = directory;
    this.#lock = parts.lock;
    this.#level = parts.level;
    this.#highWater = parts.highWater;
    this.#deadBytesMax = parts.deadBytesMax;
    this.#head = parts.head;
    this.examination = parts.examination;
  }

  /**
   * Opens a storage directory, and creates it and its parents when they are missing.
   *
   * @throws {RaftError} RAFT_STORAGE_LOCKED, RAFT_STORAGE_FAILED, RAFT_STORAGE_UNSUPPORTED, RAFT_LOG_CORRUPT
   */
  static async open(directory: string, options: Required<LevelStorageOptions>): Promise<Database> {
    // Closed in reverse order when a later step fails.
    const opened: (() => Promise<void>)[] = [];
    let database: Database | undefined;
    try {
      await makeDirectories(directory);
      restrictDirectory(directory);
      const lock = await DirectoryLock.acquire(directory).catch((error: unknown) => {
        throw lockFailure(error, directory);
      });
      opened.push(() => lock.release());
      const logDirectory = join(directory, "log");
      const highWater = await HighWaterFile.open(directory, await isAbsent(logDirectory), (cause) => {
        database?.fail(cause);
      });
      opened.push(() => highWater.close());
      await mkdir(logDirectory, { recursive: true });
      await syncDirectory(directory);
      const examination = await examine(levelFiles(logDirectory), {
        mark: highWater.mark,
        mayBeNew: highWater.sequence === 0,
      });
      const level = createLevel(logDirectory, options);
      opened.push(() => level.close());
      await level.open();
      const head = await readHead(level, highWater, directory);
      // The head is durable, because opening moved it from LevelDB's log to a synced table.
      highWater.note(head.sequence);
      await highWater.sync();
      const deadBytesMax = deadTables * options.tableFileBytes;
      database = new Database(directory, { lock, level, highWater, deadBytesMax, head, examination });
      return database;
    } catch (cause) {
      for (const close of opened.reverse()) await close();
      throw failureOf(cause, directory);
    }
  }

  /** The head of the last batch. */
  get head(): Head {
    return this.#head;
  }

  /** The error that disabled writes, if any. */
  get failure(): RaftError | undefined {
    return this.#failure;
  }

  /** Refuses every write from now on. The first of several causes is kept. */
  fail(cause: unknown): RaftError {
    this.#failure ??= failureOf(cause, this.directory);
    return this.#failure;
  }

  /**
   * Writes the next batch: the operations that `change` adds, and the head that it returns.
   *
   * @param change - gets the current head
   * @returns when the batch is durable
   * @throws {RaftError} the error of `change`, or RAFT_STORAGE_FAILED; either ends all writes
   */
  commit(change: (head: Head, batch: NativeBatch) => Head | Promise<Head>): Promise<void> {
    const written = this.#queue.then(() => this.#write(change));
    // The error is kept in #failure, so the next batch fails too.
    this.#queue = written.catch(() => {});
    return written;
  }

  async #write(change: (head: Head, batch: NativeBatch) => Head | Promise<Head>): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const batch = this.#level.batch();
    try {
      const sequence = this.#head.sequence + 1;
      const head = { ...(await change(this.#head, batch)), sequence };
      batch.put(headKey, encodeHead(head, this.#highWater.mark));
      const beganMs = performance.now();
      await batch.write({ sync: true });
      syncs.publish({ durationMs: performance.now() - beganMs });
      this.#highWater.note(sequence);
      // The first batch is recorded durably at once, so that an empty log is recognised as data loss from now on.
      if (sequence === 1) await this.#highWater.sync();
      this.#head = head;
    } catch (cause) {
      await batch.close();
      throw this.fail(cause);
    }
  }

  /**
   * Frees the space of a range of deleted keys when it exceeds a few tables, because opening reads every table. Does not block
   * writes.
   */
  async reclaim({ gte, lt }: KeyRange): Promise<void> {
    try {
      if ((await this.#level.approximateSize(gte, lt)) > this.#deadBytesMax) {
        await this.#level.compactRange(gte, lt);
      }
    } catch (cause) {
      throw this.fail(cause);
    }
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    try {
      return await this.#level.get(key);
    } catch (cause) {
      throw failureOf(cause, this.directory);
    }
  }

  /** Returns a consistent view of the current state and its head. The caller must close the view. */
  snapshot(): { readonly snapshot: Snapshot; readonly head: Promise<Head> } {
    const snapshot = this.#level.snapshot();
    const head = this.#level.get(headKey, { snapshot }).then(
      (value) =>
        value === undefined ? initialHead : decodeHead(value, this.#highWater.mark, this.directory),
      (cause: unknown) => {
        throw failureOf(cause, this.directory);
      },
    );
    return { snapshot, head };
  }

  /** Yields the records of a key range in key order, from a consistent view, in chunks of bounded size. */
  async *scan(
    range: KeyRange,
    { maxBytes = chunkBytes, snapshot }: { maxBytes?: number; snapshot?: Snapshot } = {},
  ): AsyncGenerator<[key: Uint8Array, value: Uint8Array][]> {
    const iterator = this.#level.iterator({
      ...range,
      highWaterMarkBytes: Math.min(maxBytes, chunkBytes),
      fillCache: false,
      ...(snapshot === undefined ? {} : { snapshot }),
    } as never);
    try {
      for (;;) {
        const chunk = await iterator.nextv(chunkEntries);
        if (chunk.length === 0) return;
        yield chunk;
      }
    } catch (cause) {
      throw failureOf(cause, this.directory);
    } finally {
      await iterator.close();
    }
  }

  /** Waits for pending batches, syncs the high-water mark, and releases files and lock. */
  async close(): Promise<void> {
    await this.#queue;
    // A failure here loses nothing; only a truncated end might go unnoticed, as after a crash.
    if (this.#failure === undefined) await this.#highWater.sync().catch(() => {});
    await this.#highWater.close();
    await this.#level.close();
    await this.#lock.release();
  }
}

async function isAbsent(directory: string): Promise<boolean> {
  try {
    return (await readdir(directory)).length === 0;
  } catch (error) {
    if (isMissing(error)) return true;
    throw error;
  }
}

function createLevel(directory: string, options: Required<LevelStorageOptions>): BinaryLevel {
  // The casts are needed because `level` types its constructor for both Node and browsers. In Node it is classic-level's.
  return new Level<Uint8Array, Uint8Array>(directory, {
    keyEncoding: "view",
    valueEncoding: "view",
    writeBufferSize: options.writeBufferBytes,
    cacheSize: options.cacheBytes,
    maxFileSize: options.tableFileBytes,
    // Compression is not worth its cost, because entries are deleted soon.
    compression: false,
  } as never) as BinaryLevel;
}

/** Reads the head. @throws {RaftError} RAFT_LOG_CORRUPT when it is older than the high-water mark */
async function readHead(level: BinaryLevel, highWater: HighWaterFile, directory: string): Promise<Head> {
  const value = await level.get(headKey);
  const head = value === undefined ? initialHead : decodeHead(value, highWater.mark, directory);
  if (head.sequence < highWater.sequence) {
    throw corrupt(
      `${directory}: the log ends with batch ${head.sequence}, but batch ${highWater.sequence} was written`,
    );
  }
  return head;
}
