import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectoryOf } from "@mon/runtime";
import { type BackupSummary, verifyBackup } from "@mon/store/backup";

/** A backup that stands in a directory. */
export interface KeptBackup {
  readonly path: string;
  /** When it was begun, in milliseconds since the Unix epoch, by its name. */
  readonly createdAtMs: number;
}

/** What a read of a backup takes from its file at a time. */
const pieceBytes = 131_072;

/** Backups of one broker in a directory, which may hold others': `mon-<broker>-<time>.backup`. */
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
   * Writes a backup, syncs it, reads it back, and gives it its name: it stands whole or not at all. Only its owner may read it.
   *
   * What one that was cut has left goes first, if it can: it may take the room that this one needs.
   *
   * @param signal - ends the reading back; `pieces` end by themselves
   * @throws what `pieces` throws, what the file system says, and a {@link BackupError} when what was read back is no backup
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
   * Deletes all but the newest; those dated after the last one, by a clock that was wrong, count as the oldest.
   *
   * @param lastMs - when the last one was begun
   * @returns how many went
   * @throws what the file system says of one of them; the others are deleted all the same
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
