import { resolve } from "node:path";
import type { Identity, RaftError } from "@mon/raft";
import { assertOptionNames } from "@mon/raft/internal";
import type { HardState, LogPosition, SnapshotMeta } from "@mon/raft/storage";
import { copyStorage, foundCluster } from "./backup.ts";
import { Database } from "./database.ts";
import { FileSnapshotStore } from "./file-snapshot-store.ts";
import { Lease, SharedDatabase } from "./lease.ts";
import { LevelLogStore } from "./level-log-store.ts";
import { LevelStableStore } from "./level-stable-store.ts";
import { type LevelStorageOptions, resolveOptions } from "./options.ts";

/** Options and callbacks of storage. */
export interface LevelStorageDeps {
  /** The storage directory. It and its parents are created if missing. Only one `LevelStorage` can have it open at a time. */
  readonly directory: string;
  /** Called for each corrupt snapshot that was skipped in favour of an older one. */
  readonly onDamage?: (error: RaftError) => void;
  readonly options?: LevelStorageOptions;
}

/** The content of a storage directory, with every entry and the snapshot verified. */
export interface StorageSummary {
  readonly identity: Identity | undefined;
  readonly hardState: HardState | undefined;
  /** The position before the first entry. */
  readonly base: LogPosition;
  readonly lastIndex: number;
  /** The newest undamaged snapshot. */
  readonly snapshot: SnapshotMeta | undefined;
}

/**
 * The storage of a node in one directory: the three stores that a `RaftNode` needs.
 *
 * The directory is locked, checked and opened at the first use of a store, and closed with the last one. After a failed write or
 * sync, log and identity refuse all writes: close the storage, remove the cause, and create a new `LevelStorage`.
 */
export class LevelStorage {
  readonly directory: string;
  readonly log: LevelLogStore;
  readonly stable: LevelStableStore;
  readonly snapshots: FileSnapshotStore;
  readonly #shared: SharedDatabase;

  /** @throws {RangeError} naming the option that is out of range */
  constructor(deps: LevelStorageDeps) {
    assertOptionNames("LevelStorage", deps, ["directory", "onDamage", "options"]);
    const { directory, onDamage = () => {}, options } = deps;
    this.directory = resolve(directory);
    const resolved = resolveOptions(options);
    this.#shared = new SharedDatabase(this.directory, () => Database.open(this.directory, resolved));
    const { maxEntryBytes, maxSnapshots } = resolved;
    this.log = new LevelLogStore(new Lease(this.#shared), maxEntryBytes);
    this.stable = new LevelStableStore(new Lease(this.#shared));
    this.snapshots = new FileSnapshotStore({ lease: new Lease(this.#shared), maxSnapshots, onDamage });
  }

  /**
   * Copies a consistent state of log, hard state and newest snapshot to a new or empty directory, and verifies the copy. The node
   * may run meanwhile.
   *
   * The copy has no identity. A member must never restart from a copy, since it would forget votes and acknowledged entries; use
   * it for a new cluster: see {@link restore}.
   *
   * @throws {RaftError} RAFT_LOG_CORRUPT, RAFT_SNAPSHOT_CORRUPT, RAFT_STORAGE_FAILED; the target is unusable then
   */
  async export(target: string): Promise<StorageSummary> {
    const lease = new Lease(this.#shared);
    try {
      const copy = new LevelStorage({ directory: target });
      await copyStorage({ database: await lease.database(), snapshots: this.snapshots }, copy);
      return await LevelStorage.verify(target);
    } finally {
      await lease.end(async () => {});
    }
  }

  /**
   * Creates the storage of the first member of a new cluster from a backup; the others join it with empty directories. Every
   * entry in the backup counts as committed, so a proposal without a result may be applied.
   *
   * @param backup - a directory written by {@link export}, or that of a member that will not run again; it is not changed
   * @param target - a new or empty directory
   * @param founder - `clusterId` must be new, so that members of the old and the new cluster never communicate
   * @throws {RaftError} as {@link export}; RAFT_STORAGE_FAILED when there is no log in the backup
   */
  static async restore(
    backup: string,
    target: string,
    founder: Pick<Identity, "nodeId" | "clusterId">,
  ): Promise<StorageSummary> {
    await using source = new LevelStorage({ directory: backup });
    await source.export(target);
    await foundCluster(new LevelStorage({ directory: target }), founder);
    return await LevelStorage.verify(target);
  }

  /**
   * Verifies a closed directory: everything that opening checks, every entry, and the newest snapshot. Changes no more than a
   * start would.
   *
   * @throws {RaftError} as opening the stores does
   */
  static async verify(directory: string): Promise<StorageSummary> {
    await using storage = new LevelStorage({ directory });
    const { hardState, base, lastIndex } = await storage.log.open();
    const stable = await storage.stable.load();
    const snapshot = await storage.snapshots.latest();
    return { identity: stable?.identity, hardState, base, lastIndex, snapshot };
  }

  /** Closes the stores. Idempotent; safe before they were used. */
  async close(): Promise<void> {
    await Promise.all([this.log.close(), this.stable.close(), this.snapshots.close()]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
