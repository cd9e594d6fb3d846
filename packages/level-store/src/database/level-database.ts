import { mkdir, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { restrictDirectory } from "@mon/base/node";
import { DirectoryLock } from "@mon/level-directory/internal";
import type {
  Database,
  Entry,
  KeyRange,
  LevelStoreOptions,
  Operation,
  ScanOptions,
  Snapshot,
} from "@mon/store-engine/internal";
import { equalBytes } from "@mon/store-engine/internal";
import { Level } from "level";
import { failureOf, isCorruption, lockFailure } from "../failure.ts";
import { RunMark } from "../write/run-mark.ts";
import { examineDirectory } from "./directory-examination.ts";
import { TableLosses } from "./table-losses.ts";

/** A LevelDB with binary keys. In Node, `level` is classic-level, but its types omit these methods. */
type BinaryLevel = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
};

type LevelSnapshot = ReturnType<BinaryLevel["snapshot"]>;

/** The limits of one step of a scan. The entry that exceeds `bytes` is the last of its page. */
interface Page {
  readonly entries: number;
  readonly bytes: number;
}

/**
 * Page sizes for scans. A page must be small enough not to block the event loop.
 *
 * LevelDB's binding also keeps a copy of each page until the next step or, for the last page, until the iterator is garbage
 * collected. With thousands of iterators, such as one for each block of each host, the main thread would free all these copies
 * at once. Such scans therefore use short pages: a large value is then a page by itself, and the final, empty step frees it.
 */
const pages = {
  long: { entries: 1_000, bytes: 256 * 1024 },
  short: { entries: 16, bytes: 8 * 1024 },
} as const satisfies Record<string, Page>;

/** The number of keys that {@link LevelDatabase.hop} reads at a time. If it skips them all, it seeks, which costs about as much. */
const hopKeys = 64;

/** An open LevelDB directory, which was locked and verified before opening. Errors are {@link StoreError}s. */
export class LevelDatabase implements Database {
  readonly directory: string;
  /** The losses that damaged tables have caused. */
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
   * Opens a directory, and creates it if necessary. Its parent must exist.
   *
   * @param suspects - the numbers of tables that must be verified completely
   * @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_CORRUPT, STORE_UNAVAILABLE
   */
  static async open(
    directory: string,
    options: Required<LevelStoreOptions>,
    suspects: ReadonlySet<number> = new Set(),
  ): Promise<LevelDatabase> {
    // What was opened so far, to be closed in reverse when the next step fails.
    const opened: (() => Promise<void>)[] = [];
    try {
      await mkdir(directory, 0o700).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "EEXIST") throw error;
      });
      restrictDirectory(directory);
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
      return new LevelDatabase(directory, { lock, mark, level, tableLosses, unreadable });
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

  /** Records that the whole directory was verified without errors, which resets the count of unclean shutdowns. */
  async verified(): Promise<void> {
    await this.#mark.clear();
  }

  /**
   * Applies operations atomically and syncs them. Their bytes are copied before this returns its promise.
   *
   * It uses an array batch, because the binding keeps the contents of a chained batch until it is garbage collected.
   */
  async write(operations: readonly Operation[]): Promise<void> {
    try {
      await this.#level.batch([...operations], { sync: true });
    } catch (cause) {
      throw failureOf(cause, this.directory);
    }
  }

  /** Reads the entries of the keys that exist, optionally from a snapshot. On corruption it calls `onDamage` and returns none. */
  async entriesOf(
    keys: readonly Uint8Array[],
    onDamage: (reason: string) => void,
    { snapshot, fillCache = true }: Pick<ScanOptions, "snapshot" | "fillCache"> = {},
  ): Promise<Entry[]> {
    try {
      const values = await this.#level.getMany([...keys], { fillCache, ...at(snapshot) });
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

  /** Takes a snapshot, which the caller must close. */
  snapshot(): Snapshot {
    return this.#level.snapshot();
  }

  /**
   * Yields the entries of a range in key order, one page for each turn of the event loop.
   *
   * LevelDB skips a damaged table block and reports the error only at the end, and the binding then drops the page that it was
   * filling. So after an error the rest is scanned again entry by entry, which yields everything that is readable.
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
      ...at(snapshot),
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

  /** Returns the first `count` keys of a range, or none if LevelDB reports corruption. */
  async firstKeys(range: KeyRange, count: number, snapshot?: Snapshot): Promise<Uint8Array[]> {
    const iterator = this.#level.keys({ ...range, ...at(snapshot) });
    try {
      return await iterator.nextv(count);
    } catch (cause) {
      if (isCorruption(cause)) return [];
      throw failureOf(cause, this.directory);
    } finally {
      await iterator.close();
    }
  }

  /** A skip scan: after yielding a key, it continues at `next(key)`. It reads through short gaps and seeks over long ones. */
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
        ...at(snapshot),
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

function at(snapshot: Snapshot | undefined): { snapshot?: LevelSnapshot } {
  // A database is given only its own snapshots.
  return snapshot === undefined ? {} : { snapshot: snapshot as LevelSnapshot };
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

/** Lists the files under a directory recursively, with their sizes. Files that are deleted meanwhile are omitted. */
export async function filesOf(directory: string): Promise<{ name: string; bytes: number }[]> {
  const names = await readdir(directory, { recursive: true });
  const files: { name: string; bytes: number }[] = [];
  // The calls are sequential, because thousands at once would delay reads and syncs in Node's thread pool.
  for (const name of names) {
    const found = await stat(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
    });
    if (found?.isFile() === true) files.push({ name, bytes: found.size });
  }
  return files;
}
