import { setImmediate as nextTurn } from "node:timers/promises";
import {
  type BackupMembership,
  type BackupStorage,
  membershipOf,
  parseScheduledName,
  readBackupHeader,
  type ScheduledFile,
  scheduledFiles,
  scheduledName,
} from "@mon/backup-storage";
import {
  BackupError,
  type BackupSource,
  type BackupSummary,
  type CreateBackupOptions,
} from "@mon/store/backup";
import type { PartitionExporter } from "@mon/store/internal";
import { createIncrementalBackup, decodeRecords, distinctReasons, summaryOf } from "@mon/store/internal";
import {
  originOfPart,
  type PartCheck,
  partName,
  partsOf,
  removeUnusedParts,
  usableParts,
  verifiedAtMsOf,
} from "./part-files.ts";

/** A backup file that was written to its end. */
export interface KeptBackup extends ScheduledFile {
  /** False if it lacks some of the broker's data. */
  readonly isComplete: boolean;
}

/** What a stored backup has. */
export interface BackupFacts extends Pick<ScheduledFile, "createdAtMs"> {
  /** The size of its file and of all its parts. */
  readonly bytes: number;
  readonly membership: BackupMembership | undefined;
  readonly partNames: ReadonlySet<string>;
  /** All its files were found intact at this time or later; 0 if its list of parts cannot be read. */
  readonly verifiedUntilMs: number;
}

/** What a new backup has written. */
export interface AddedBackup
  extends Pick<BackupSummary, "bytes" | "fragments" | "partitions" | "partitionsDamaged"> {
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

  /** Removes what interrupted backups have left: partial files or uploads, and markers and parts without a backup. */
  async removeLeftovers(): Promise<void> {
    const backupOf = (name: string): string =>
      name.endsWith(markerSuffix) ? name.slice(0, -markerSuffix.length) : name;
    const isOwn = (name: string): boolean => parseScheduledName(backupOf(name))?.brokerId === this.#brokerId;
    const names = new Set((await this.#storage.list()).map(({ name }) => name));
    for (const name of names) if (isOwn(name) && !names.has(backupOf(name))) await this.#storage.remove(name);
    await this.#storage.removeUnfinished(
      (name) => isOwn(name) || originOfPart(name)?.brokerId === this.#brokerId,
    );
    await removeUnusedParts(this.#storage, this.#brokerId);
  }

  /** @throws the storage's error, or a `BackupError` if the header is damaged */
  async describe(backup: ScheduledFile): Promise<BackupFacts> {
    const membership = membershipOf(await readBackupHeader(this.#storage.read(backup.name)));
    const listed = await partsOf(this.#storage, backup);
    const parts = listed ?? [];
    return {
      createdAtMs: backup.createdAtMs,
      membership,
      partNames: new Set(parts.map(({ name }) => name)),
      verifiedUntilMs:
        listed?.reduce((ms, part) => Math.min(ms, verifiedAtMsOf(part)), backup.createdAtMs) ?? 0,
      bytes: parts.reduce((sum, part) => sum + part.bytes, backup.bytes),
    };
  }

  /**
   * Writes and verifies a backup. The marker of an incomplete one is stored first, so that a crash cannot make it look complete.
   *
   * @param known - what the backup lacks other than unreadable samples
   * @throws errors of `pieces` and of the storage, and a `BackupError` if the file fails verification
   */
  add(
    createdAtMs: number,
    pieces: AsyncIterable<Uint8Array>,
    known: readonly string[] = [],
  ): Promise<AddedBackup> {
    return this.#add(scheduledName(this.#brokerId, createdAtMs), pieces, known, []);
  }

  /** Like {@link add}, but writes only what has changed or was damaged since the last backup. The file appears after all its parts. */
  async addIncremental(
    store: BackupSource & PartitionExporter,
    options: CreateBackupOptions & PartCheck & { readonly partBytes?: number },
    known: readonly string[] = [],
  ): Promise<AddedBackup> {
    const { createdAtMs } = options;
    const name = scheduledName(this.#brokerId, createdAtMs);
    const kept = await this.list();
    if (kept.some((backup) => backup.name === name))
      throw new Error(`${this.#storage.pathOf(name)} already exists`);
    const earlier = kept.filter((backup) => backup.createdAtMs < createdAtMs);
    const parts: BackupSummary[] = [];
    const pieces = createIncrementalBackup(store, {
      ...options,
      previous: await usableParts(this.#storage, earlier, createdAtMs, options),
      nextName: () => partName(name, parts.length + 1),
      writePart: async (part, content) => {
        const check = async (written: AsyncIterable<Uint8Array>): Promise<void> =>
          void parts.push(await summaryOf(decodeRecords(written)));
        await this.#storage.write(part, inTurns(content), { check, isSmall: true });
        return parts.at(-1)!;
      },
    });
    return await this.#add(name, pieces, known, parts);
  }

  /** @param parts - has the new parts once `pieces` has ended */
  async #add(
    name: string,
    pieces: AsyncIterable<Uint8Array>,
    known: readonly string[],
    parts: readonly BackupSummary[],
  ): Promise<AddedBackup> {
    let added: AddedBackup;
    await this.#storage.write(name, inTurns(pieces), {
      check: async (written) => {
        const files = [await summaryOf(decodeRecords(written)), ...parts];
        const sum = (count: keyof AddedBackup & keyof BackupSummary): number =>
          files.reduce((total, file) => total + file[count], 0);
        const partitionsDamaged = sum("partitionsDamaged");
        const omissions =
          partitionsDamaged === 0 ? known : ["some samples are lost or cannot be read", ...known];
        added = {
          bytes: sum("bytes"),
          fragments: sum("fragments"),
          partitions: sum("partitions"),
          partitionsDamaged,
          omissions,
        };
        if (omissions.length === 0) return;
        const lines = [...omissions, ...distinctReasons(files.flatMap(({ damage }) => damage))].map((line) =>
          Buffer.from(`${line}\n`),
        );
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
    if (old.length > 0) await removeUnusedParts(this.#storage, this.#brokerId);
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

/** Yields to the event loop after each piece, so that a backup does not delay reports. */
async function* inTurns(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    if (piece.length > 0) yield piece;
    await nextTurn();
  }
}
