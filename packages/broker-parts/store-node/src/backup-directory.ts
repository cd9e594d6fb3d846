import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectoryOf } from "@mon/runtime";
import { type BackupSummary, verifyBackup } from "@mon/store/backup";

/** A complete backup file. */
export interface KeptBackup {
  readonly path: string;
  /** When the backup was started, in milliseconds since the Unix epoch, as parsed from its file name. */
  readonly createdAtMs: number;
}

/** The size of each read from a backup file. */
const pieceBytes = 131_072;

/** Manages one broker's backups, `mon-<broker>-<time>.backup`, in a directory that other brokers may share. */
export class BackupDirectory {
  readonly #path: string;
  readonly #brokerId: string;

  constructor(path: string, brokerId: string) {
    this.#path = path;
    this.#brokerId = brokerId;
  }

  /** The broker's backups, oldest first; none while there is no directory. */
  async list(): Promise<readonly KeptBackup[]> {
    const names = await readdir(this.#path).catch((error: unknown) => {
      if (isMissing(error)) return [];
      throw error;
    });
    return names
      .flatMap((name) => {
        const createdAtMs = this.#timeIn(name, ".backup");
        return createdAtMs === undefined ? [] : [{ path: join(this.#path, name), createdAtMs }];
      })
      .sort((a, b) => a.createdAtMs - b.createdAtMs);
  }

  /**
   * Writes a backup atomically: it is synced and verified under a temporary name, and then renamed. Only its owner may read it.
   *
   * Partial files of interrupted backups are removed first, because they may take up the space that this one needs.
   *
   * @param signal - aborts the verification; the caller must abort `pieces` separately
   * @throws errors of `pieces` and of the file system, and a {@link BackupError} if the file fails verification
   */
  async add(
    createdAtMs: number,
    pieces: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<BackupSummary> {
    await mkdir(this.#path, { recursive: true });
    for (const name of await readdir(this.#path))
      if (this.#timeIn(name, ".backup.partial") !== undefined)
        await rm(join(this.#path, name), { force: true }).catch(() => {});
    const time = new Date(createdAtMs).toISOString().replaceAll(":", "");
    const path = join(this.#path, `mon-${this.#brokerId}-${time}.backup`);
    const partial = `${path}.partial`;
    try {
      const file = await open(partial, "w", 0o600);
      try {
        for await (const piece of pieces) await file.writeFile(piece);
        await file.sync();
      } finally {
        await file.close();
      }
      const summary = await verifyBackup(createReadStream(partial, { highWaterMark: pieceBytes, signal }));
      await rename(partial, path);
      syncDirectoryOf(path);
      return summary;
    } catch (error) {
      await rm(partial, { force: true });
      throw error;
    }
  }

  /**
   * Deletes all but the newest `keep` backups. Those dated after `lastMs` come from a wrong clock, and count as the oldest.
   *
   * @param lastMs - when the latest backup was started
   * @returns the number of deleted backups
   * @throws the file system's error if one cannot be deleted; the others are still deleted
   */
  async prune(keep: number, lastMs: number): Promise<number> {
    const all = await this.list();
    const isPast = ({ createdAtMs }: KeptBackup): boolean => createdAtMs <= lastMs;
    const old = [...all.filter((one) => !isPast(one)), ...all.filter(isPast)].slice(0, -keep);
    await Promise.all(old.map(({ path }) => rm(path, { force: true })));
    return old.length;
  }

  /** Bytes of a backup; 0 when it is gone. */
  async bytesOf({ path }: KeptBackup): Promise<number> {
    return (await stat(path).catch(() => undefined))?.size ?? 0;
  }

  #timeIn(name: string, ending: string): number | undefined {
    const start = `mon-${this.#brokerId}-`;
    if (!name.startsWith(start) || !name.endsWith(ending)) return undefined;
    const time = /^(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)$/.exec(
      name.slice(start.length, -ending.length),
    );
    return time === null ? undefined : Date.parse(`${time[1]}:${time[2]}:${time[3]}`);
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ENOENT";
}
