import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { StoreError } from "@mon/store";
import type { VerifyResult } from "@mon/store/internal";
import {
  type Backend,
  FolderBlobs,
  type LevelStoreLogger,
  type LevelStoreOptions,
  type Reserve,
  type ReserveDeps,
  type Storage,
  type VerifyDeps,
} from "@mon/store-engine/internal";
import { DirectorySize } from "./database/directory-size.ts";
import { filesOf, LevelDatabase } from "./database/level-database.ts";
import { DiskReserve, reserveFileName } from "./disk-reserve.ts";
import { failureOf } from "./failure.ts";
import { JournalFiles } from "./journal/journal-files.ts";
import { verifyContents } from "./verification.ts";

export interface StoreDirectoryDeps {
  readonly directory: string;
  readonly now: () => number;
  readonly logger: LevelStoreLogger | undefined;
  readonly options: Required<LevelStoreOptions>;
  readonly keepsReserve: boolean;
}

/**
 * The disk space that opening needs in addition to the log: a manifest, a table's index, the first batch and the first record.
 */
const openingBytes = 256 * 1024;

/** Keeps a store in a directory: its journal and its segments in files, and its records in LevelDB. */
export class StoreDirectory implements Backend {
  readonly location: string;
  readonly #deps: StoreDirectoryDeps;
  readonly #size: DirectorySize;
  /** The database that was opened last. */
  #database: LevelDatabase | undefined;
  /** Damaged tables of LevelDB, which are verified whole and repaired when the directory is reopened. */
  readonly #suspects = new Set<number>();

  constructor(deps: StoreDirectoryDeps) {
    const { directory, now } = deps;
    this.location = directory;
    this.#deps = deps;
    this.#size = new DirectorySize(
      async () => (await filesOf(directory)).filter(({ name }) => name !== reserveFileName),
      now,
    );
  }

  async open(): Promise<Storage> {
    const { directory, options } = this.#deps;
    const database = await LevelDatabase.open(directory, options, this.#suspects);
    this.#suspects.clear();
    this.#database = database;
    try {
      const journals = await JournalFiles.open(directory);
      return { database, journals, blobs: new FolderBlobs(join(directory, "segments")) };
    } catch (error) {
      await database.close();
      throw failureOf(error, directory);
    }
  }

  /** Opening converts LevelDB's log into a table, so it needs free space of the log's size. */
  async assertCanOpen(): Promise<void> {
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

  bytes(): Promise<number> {
    return this.#size.bytes();
  }

  /** Reopens the directory without damaged tables, so that LevelDB neither reads them nor copies their content to new tables. */
  async verify({ contents, pace, reopen }: VerifyDeps): Promise<VerifyResult> {
    const { directory, logger } = this.#deps;
    const suspects: number[] = [];
    const onSuspect = (number: number): void => {
      suspects.push(number);
    };
    try {
      return await verifyContents({ contents, database: this.#database!, onSuspect, pace });
    } catch (error) {
      throw failureOf(error, directory);
    } finally {
      if (suspects.length > 0) {
        logger?.warn({ directory, suspects }, "stored data is damaged");
        for (const suspect of suspects) this.#suspects.add(suspect);
        await reopen(
          new StoreError("STORE_UNAVAILABLE", `${directory}: a damaged table is taken out of use`),
        );
      }
    }
  }

  createReserve(deps: ReserveDeps): Reserve | undefined {
    const { directory, now, keepsReserve } = this.#deps;
    return keepsReserve
      ? new DiskReserve({ ...deps, directory, now, storeBytes: () => this.bytes() })
      : undefined;
  }
}
