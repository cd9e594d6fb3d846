import { crc32 } from "node:zlib";
import {
  type BackupStorage,
  parseScheduledName,
  type ScheduledFile,
  scheduledFiles,
} from "@mon/backup-storage";
import { BackupError } from "@mon/store/backup";
import { isPartIntact, type ListedPart, readPartList } from "@mon/store/internal-backup";

/** Each part is read again once in this time, because all later backups depend on it. */
const verifyEveryMs = 7 * 86_400_000;

/** Returns the name of a part that a backup writes. */
export function partName(backupName: string, number: number): string {
  return `${backupName}.${number}.part`;
}

/** Returns which broker's backup has written a part, and when. It is undefined for other files. */
export function originOfPart(name: string): ReturnType<typeof parseScheduledName> {
  return parseScheduledName(/^(.*)\.\d+\.part$/.exec(name)?.[1] ?? "");
}

/** Returns the parts that a backup lists, or undefined if its file is damaged or of a newer release. */
export async function partsOf(
  storage: BackupStorage,
  { name }: ScheduledFile,
): Promise<ListedPart[] | undefined> {
  try {
    return (await readPartList(storage.read(name))) ?? [];
  } catch (error) {
    if (error instanceof BackupError) return undefined;
    throw error;
  }
}

/** Returns the parts of a backup that the next one may use. It omits those that are missing, truncated, or found damaged. */
export async function usableParts(
  storage: BackupStorage,
  last: ScheduledFile,
  nowMs: number,
): Promise<ListedPart[]> {
  const sizes = new Map((await storage.list()).map(({ name, bytes }) => [name, bytes]));
  const usable: ListedPart[] = [];
  for (const part of (await partsOf(storage, last)) ?? []) {
    if (sizes.get(part.name) !== part.bytes) continue;
    // The hash spreads the parts over the period.
    const periodOf = (ms: number): number => Math.floor((ms + crc32(part.name)) / verifyEveryMs);
    const isDue = periodOf(nowMs) !== periodOf(last.createdAtMs);
    if (!isDue || (await isPartIntact(part, storage.read(part.name)).catch(() => false))) usable.push(part);
  }
  return usable;
}

/**
 * Deletes the parts of a broker that none of its backups lists. It decides by the stored files alone, so it is safe after a crash at
 * any point. The broker must not be writing a backup.
 */
export async function removeUnusedParts(storage: BackupStorage, brokerId: string): Promise<void> {
  const files = await storage.list();
  const unused = new Set(
    files.map(({ name }) => name).filter((name) => originOfPart(name)?.brokerId === brokerId),
  );
  for (const backup of scheduledFiles(files)) {
    if (backup.brokerId !== brokerId || unused.size === 0) continue;
    // A backup that cannot be read may need any part that is not newer.
    const needed =
      (await partsOf(storage, backup))?.map(({ name }) => name) ??
      [...unused].filter((name) => originOfPart(name)!.createdAtMs <= backup.createdAtMs);
    for (const name of needed) unused.delete(name);
  }
  for (const name of unused) await storage.remove(name);
}
