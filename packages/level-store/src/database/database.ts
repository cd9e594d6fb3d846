import { mkdir, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { DirectoryLock } from "@mon/level-directory";
import { Level } from "level";
import { failureOf, isCorruption, lockFailure } from "../failure.ts";
import type { LevelStoreOptions } from "../options.ts";
import { RunMark } from "../write/run-mark.ts";
import { examineDirectory } from "./directory-examination.ts";
import { equalBytes } from "./key.ts";
import { TableLosses } from "./table-losses.ts";

/** A key and its value. */
export type Entry = [key: Uint8Array, value: Uint8Array];

/** Keys from `gte` on, before `lt`. */
export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** A LevelDB with binary keys. In Node, `level` is classic-level, whose further methods its own types leave out. */
type BinaryLevel = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
};

/** The snapshots of {@link Database.snapshot}. */
export type Snapshot = ReturnType<BinaryLevel["snapshot"]>;

/** A change of one key. */
export type Operation =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "del"; readonly key: Uint8Array };

/** How a scan goes about. */
export interface ScanOptions {
  readonly snapshot?: Snapshot;
  /** Whether what is read stays in LevelDB's cache; true by default. */
  readonly fillCache?: boolean;
  /** Called with LevelDB's error after all readable entries were given; without it, the scan throws. */
  readonly onDamage?: (reason: string) => void;
  /** Default `long`. */
  readonly page?: "long" | "short";
}

/** What one step of a scan gives at most; `bytes` ends it with the entry that exceeds them. */
interface Page {
  readonly entries: number;
  readonly bytes: number;
}

/**
 * A step must not hold up the event loop.
 *
 * And what a step gave is kept, once more, by LevelDB's binding: until the next step, or, when that was the last, until
 * the collector finds the iterator. Where iterators come by the thousand, as with a scan for each block of each host,
 * what they keep is freed all at once then, by the main thread. So iterators have to be short: room for few entries,
 * and a large value is a step of its own, after which the step that finds the end frees it.
 */
const pages = {
  long: { entries: 1_000, bytes: 256 * 1024 },
  short: { entries: 16, bytes: 8 * 1024 },
} as const satisfies Record<string, Page>;

/** Keys that are read at a time. When all of them are skipped, a seek follows: it costs about as much. */
const hopKeys = 64;

/** An open LevelDB directory, locked and examined before. Errors are {@link StoreError}s. */
export class Database {
  readonly directory: string;
  /** What damaged tables held. */
  readonly tableLosses: TableLosses;
  /** What opening repaired, as text. */
  readonly unreadable: readonly string[];
  readonly #lock: DirectoryLock;
  readonly #mark: RunMark;
  readonly #level: BinaryLevel;

  private constructor(
    directory: string,
    parts: {
      readonly lock: DirectoryLock;
      readonly mark: RunMark;
      readonly level: BinaryLevel;
      readonly tableLosses: TableLosses;
      readonly unreadable: readonly string[];
    },
  ) {
    this.directory = directory;
    this.#lock = parts.lock;
    this.#mark = parts.mark;
    this.#level = parts.level;
    this.tableLosses = parts.tableLosses;
    this.unreadable = parts.unreadable;
  }

  /**
   * Opens a directory, and makes it when only its parent is there.
   *
   * @param suspects - numbers of tables to be verified whole
   * @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_CORRUPT, STORE_UNAVAILABLE
   */
  static async open(
    directory: string,
    options: Required<LevelStoreOptions>,
    suspects: ReadonlySet<number> = new Set(),
  ): Promise<Database> {
    // What was opened so far, to be closed in reverse when the next step fails.
    const opened: (() => Promise<void>)[] = [];
    try {
      await mkdir(directory).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "EEXIST") throw error;
      });
      const lock = await DirectoryLock.acquire(directory).catch((error: unknown) => {
        throw lockFailure(error, directory);
      });
      opened.push(() => lock.release());
      const mark = await RunMark.begin(directory);
      opened.push(() => mark.end());
      const tableLosses = await TableLosses.open(directory);
      const checkBytes = mark.isSuspicious ? Number.POSITIVE_INFINITY : options.openCheckBytes;
      const unreadable = await examineDirectory({ directory, losses: tableLosses, checkBytes, suspects });
      if (mark.isSuspicious) await mark.clear();
      const level = createLevel(directory, options);
      opened.push(() => level.close());
      await level.open();
      return new Database(directory, { lock, mark, level, tableLosses, unreadable });
    } catch (cause) {
      for (const close of opened.reverse()) await close();
      throw failureOf(cause, directory);
    }
  }

  /** Closes snapshots, scans and files. Idempotent. */
  async close(): Promise<void> {
    await this.#level.close();
    await this.#mark.end();
    await this.#lock.release();
  }

  /** All of it was verified, and is sound. */
  async verified(): Promise<void> {
    await this.#mark.clear();
  }

  /**
   * Applies operations as one, on stable storage. Their bytes are copied before this returns its promise.
   *
   * A batch that is filled piece by piece is one of the binding's own, which keeps all that was put into it until the
   * collector finds it. This one is gone as soon as it is written.
   */
  async write(operations: readonly Operation[]): Promise<void> {
    await this.#level.batch([...operations], { sync: true });
  }

  /** The entries of those keys that have one, now or in a snapshot; none when one of them cannot be read, which `onDamage` reports. */
  async entriesOf(
    keys: readonly Uint8Array[],
    onDamage: (reason: string) => void,
    snapshot?: Snapshot,
  ): Promise<Entry[]> {
    try {
      const values = await this.#level.getMany([...keys], snapshot === undefined ? {} : { snapshot });
      return keys.flatMap((key, index): Entry[] => {
        const value = values[index];
        return value === undefined ? [] : [[key, value]];
      });
    } catch (error) {
      if (!isCorruption(error)) throw failureOf(error, this.directory);
      onDamage(failureOf(error, this.directory).message);
      return [];
    }
  }

  /** The state of now, to be closed by the caller. */
  snapshot(): Snapshot {
    return this.#level.snapshot();
  }

  /**
   * Entries of a range in order of key, a page at a time; each is a turn of the event loop.
   *
   * Where LevelDB meets a damaged table block it skips it and reports that at the end, dropping what it had at hand
   * then. So from there on the scan is done again entry by entry, which gives all that can be read.
   *
   */
  async *scan(range: KeyRange, options: ScanOptions = {}): AsyncGenerator<Entry[]> {
    const { onDamage, page = "long" } = options;
    let last: Uint8Array | undefined;
    try {
      for await (const entries of this.#pages(range, options, pages[page])) {
        last = entries.at(-1)![0];
        yield entries;
      }
      return;
    } catch (error) {
      if (!isCorruption(error) || onDamage === undefined) throw failureOf(error, this.directory);
    }
    const rest = { gte: last ?? range.gte, lt: range.lt };
    try {
      for await (const entries of this.#pages(rest, options, { ...pages.short, entries: 1 })) {
        if (last === undefined || !equalBytes(entries[0]![0], last)) yield entries;
      }
    } catch (error) {
      if (!isCorruption(error)) throw failureOf(error, this.directory);
      onDamage(failureOf(error, this.directory).message);
    }
  }

  async *#pages(
    range: KeyRange,
    { snapshot, fillCache = true }: ScanOptions,
    { entries: size, bytes }: Page,
  ): AsyncGenerator<Entry[]> {
    const iterator = this.#level.iterator({
      ...range,
      fillCache,
      highWaterMarkBytes: bytes,
      ...(snapshot === undefined ? {} : { snapshot }),
    });
    try {
      for (;;) {
        const entries = await iterator.nextv(size);
        if (entries.length === 0) return;
        yield entries;
      }
    } finally {
      await iterator.close();
    }
  }

  /** The least readable key of a range; what lies before it may be damaged. */
  async firstKey(range: KeyRange, snapshot?: Snapshot): Promise<Uint8Array | undefined> {
    return (await this.firstKeys(range, 1, snapshot))[0];
  }

  /** The least keys of a range, so many at most; none when there is damage among them. */
  async firstKeys(range: KeyRange, count: number, snapshot?: Snapshot): Promise<Uint8Array[]> {
    const iterator = this.#level.keys({ ...range, ...(snapshot === undefined ? {} : { snapshot }) });
    try {
      return await iterator.nextv(count);
    } catch (cause) {
      if (isCorruption(cause)) return [];
      throw failureOf(cause, this.directory);
    } finally {
      await iterator.close();
    }
  }

  /** Keys of a range: after each, the least one from what `next` makes of it. Skips few keys by reading, and many by seeking. */
  async *hop(
    range: KeyRange,
    next: (key: Uint8Array) => Uint8Array,
    snapshot?: Snapshot,
  ): AsyncGenerator<Uint8Array> {
    for (let gte = range.gte; ; ) {
      // A new iterator seeks in the thread pool; `seek` would read the disk in this thread.
      const iterator = this.#level.keys({
        gte,
        lt: range.lt,
        ...(snapshot === undefined ? {} : { snapshot }),
      });
      try {
        for (let isDense = true; isDense; ) {
          const keys = await iterator.nextv(hopKeys);
          if (keys.length === 0) return;
          isDense = false;
          for (const key of keys) {
            if (Buffer.compare(key, gte) < 0) continue;
            yield key;
            gte = next(key);
            isDense = true;
          }
        }
      } catch (cause) {
        throw failureOf(cause, this.directory);
      } finally {
        await iterator.close();
      }
    }
  }

  /** Deletes a range; not synced, so that a crash may bring it back. */
  async clear(range: KeyRange): Promise<void> {
    try {
      await this.#level.clear(range);
    } catch (cause) {
      throw failureOf(cause, this.directory);
    }
  }

  /** Estimates the size of a range in LevelDB's tables. What is only in its log is not counted. */
  async sizeOf({ gte, lt }: KeyRange): Promise<number> {
    try {
      return await this.#level.approximateSize(gte, lt);
    } catch (cause) {
      throw failureOf(cause, this.directory);
    }
  }

  /** Gives the space of deleted keys of a range back to the file system. */
  async compact({ gte, lt }: KeyRange): Promise<void> {
    try {
      await this.#level.compactRange(gte, lt);
    } catch (cause) {
      throw failureOf(cause, this.directory);
    }
  }
}

function createLevel(directory: string, options: Required<LevelStoreOptions>): BinaryLevel {
  // In Node the constructor is classic-level's; the type that `level` gives it is an intersection with the browser's.
  return new Level<Uint8Array, Uint8Array>(directory, {
    keyEncoding: "view",
    valueEncoding: "view",
    writeBufferSize: options.writeBufferBytes,
    cacheSize: options.cacheBytes,
    maxFileSize: options.tableFileBytes,
    compression: options.compression,
  } as never) as BinaryLevel;
}

/** The files of a directory and of those in it, and their sizes; one that vanishes meanwhile is left out. */
export async function filesOf(directory: string): Promise<{ name: string; bytes: number }[]> {
  const names = await readdir(directory, { recursive: true });
  const files: { name: string; bytes: number }[] = [];
  // One after another: thousands at once would be ahead of reads and syncs in Node's thread pool.
  for (const name of names) {
    const found = await stat(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
    });
    if (found?.isFile() === true) files.push({ name, bytes: found.size });
  }
  return files;
}
