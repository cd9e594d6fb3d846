import {
  type BackupStorage,
  parseScheduledName,
  readBackupHeader,
  type ScheduledFile,
  scheduledFiles,
  scheduledName,
} from "@mon/backup-storage";
import { BackupError, type BackupSummary, verifyBackup } from "@mon/store/backup";

/** A backup file that was written to its end. */
export interface KeptBackup extends ScheduledFile {
  /** False if it lacks some of the broker's data. */
  readonly isComplete: boolean;
}

/** A new backup. */
export interface AddedBackup extends BackupSummary {
  /** Describes what the backup lacks; empty if it is complete. */
  readonly omissions: readonly string[];
}

/** Which backups {@link BackupDirectory.prune} keeps. */
export interface PruneOptions {
  /** The number of complete backups to keep, and the maximum number of incomplete ones. */
  readonly keep: number;
  /** When the latest backup was started. Backups dated after it come from a wrong clock, and count as the oldest. */
  readonly lastMs: number;
  /** The store's retention. A backup that is older has only expired samples. */
  readonly retentionMs: number;
}

/** A text file with this suffix marks the backup of the same name as incomplete. S3 cannot rename the backup itself. */
const markerSuffix = ".incomplete";

/** Manages one broker's backups in a directory or a bucket that other brokers may share. */
export class BackupDirectory {
  readonly #storage: BackupStorage;
  readonly #brokerId: string;

  constructor(storage: BackupStorage, brokerId: string) {
    this.#storage = storage;
    this.#brokerId = brokerId;
  }

  /** Lists the broker's backups, oldest first. */
  async list(): Promise<readonly KeptBackup[]> {
    const files = await this.#storage.list();
    const names = new Set(files.map(({ name }) => name));
    return scheduledFiles(files)
      .filter(({ brokerId }) => brokerId === this.#brokerId)
      .map((file) => ({ ...file, isComplete: !names.has(file.name + markerSuffix) }))
      .reverse();
  }

  /** Removes what interrupted backups have left: partial files or uploads, and markers without a backup. */
  async removeLeftovers(): Promise<void> {
    const backupOf = (name: string): string =>
      name.endsWith(markerSuffix) ? name.slice(0, -markerSuffix.length) : name;
    const isOwn = (name: string): boolean => parseScheduledName(backupOf(name))?.brokerId === this.#brokerId;
    const names = new Set((await this.#storage.list()).map(({ name }) => name));
    for (const name of names) if (isOwn(name) && !names.has(backupOf(name))) await this.#storage.remove(name);
    await this.#storage.removeUnfinished(isOwn);
  }

  /**
   * Writes and verifies a backup. The marker of an incomplete one is stored first, so that a crash cannot make it look complete.
   *
   * @param known - what the backup lacks other than unreadable samples
   * @throws errors of `pieces` and of the storage, and a `BackupError` if the file fails verification
   */
  async add(
    createdAtMs: number,
    pieces: AsyncIterable<Uint8Array>,
    known: readonly string[] = [],
  ): Promise<AddedBackup> {
    const name = scheduledName(this.#brokerId, createdAtMs);
    let added: AddedBackup;
    await this.#storage.write(name, pieces, {
      check: async (written) => {
        const summary = await verifyBackup(written);
        const omissions =
          summary.partitionsDamaged === 0 ? known : ["some samples are lost or cannot be read", ...known];
        added = { ...summary, omissions };
        if (omissions.length === 0) return;
        const lines = [...omissions, ...summary.damage].map((line) => Buffer.from(`${line}\n`));
        await this.#storage.write(name + markerSuffix, lines);
      },
    });
    return added!;
  }

  /**
   * Deletes old backups. Complete and incomplete ones are counted separately, so that an incomplete one never evicts a complete one.
   *
   * @returns the number of deleted backups
   * @throws the storage's error if one cannot be deleted; the others are still deleted
   */
  async prune({ keep, lastMs, retentionMs }: PruneOptions): Promise<number> {
    const all = (await this.list()).toSorted(
      (a, b) => Number(b.createdAtMs > lastMs) - Number(a.createdAtMs > lastMs),
    );
    const isExpired = ({ createdAtMs }: KeptBackup): boolean => createdAtMs < lastMs - retentionMs;
    const complete = all.filter(({ isComplete }) => isComplete);
    const incomplete = all.filter(({ isComplete }) => !isComplete);
    const isLastComplete = all.at(-1)?.isComplete === true;
    const old = incomplete.filter(
      (backup, i) => i < incomplete.length - keep || (isLastComplete && isExpired(backup)),
    );
    if (isLastComplete)
      for (const [i, backup] of complete.slice(0, -keep).entries())
        if (isExpired(backup) || !(await this.#isLastOfStore(backup, complete[i + 1]!))) old.push(backup);
    const errors: unknown[] = [];
    for (const backup of old) await this.#remove(backup).catch((error: unknown) => errors.push(error));
    if (errors.length > 0) throw errors[0];
    return old.length;
  }

  /** A broker that has lost its disk backs up its new, empty store. That must not evict the last backup of the lost store. */
  async #isLastOfStore(backup: KeptBackup, next: KeptBackup): Promise<boolean> {
    const storeId = await this.#storeIdOf(backup);
    return storeId !== undefined && storeId !== (await this.#storeIdOf(next));
  }

  /** Returns undefined for a file that is not a valid backup. */
  async #storeIdOf({ name }: KeptBackup): Promise<string | undefined> {
    try {
      return (await readBackupHeader(this.#storage.read(name))).storeId;
    } catch (error) {
      if (error instanceof BackupError) return undefined;
      throw error;
    }
  }

  async #remove({ name, isComplete }: KeptBackup): Promise<void> {
    await this.#storage.remove(name);
    if (!isComplete) await this.#storage.remove(name + markerSuffix);
  }
}
