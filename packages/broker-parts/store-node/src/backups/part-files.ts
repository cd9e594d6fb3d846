import {
  type BackupStorage,
  parseScheduledName,
  type ScheduledFile,
  scheduledFiles,
} from "@mon/backup-storage";
import { BackupError } from "@mon/store/backup";
import { isPartIntact, type ListedPart, readPartList } from "@mon/store/internal";

/** Each part is read again within this time, even if backups are kept for longer. */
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

/** Returns when a part was last known to be intact. */
export function verifiedAtMsOf({ name, verifiedAtMs }: ListedPart): number {
  return verifiedAtMs ?? originOfPart(name)?.createdAtMs ?? 0;
}

/**
 * Chooses the parts that a backup reads again, so that each is read within `keep` backups. Those that were read longest ago come first,
 * up to an even share of the bytes.
 *
 * @param earlierMs - when the kept backups began, ascending; at least one
 */
export function partsToVerify(
  parts: readonly ListedPart[],
  earlierMs: readonly number[],
  { keep, nowMs }: { readonly keep: number; readonly nowMs: number },
): Set<ListedPart> {
  const share = Math.max(1 / keep, (nowMs - earlierMs.at(-1)!) / verifyEveryMs);
  let bytesLeft = share * parts.reduce((sum, { bytes }) => sum + bytes, 0);
  const dueMs = earlierMs.at(-keep) ?? Number.NEGATIVE_INFINITY;
  const chosen = new Set<ListedPart>();
  for (const part of parts.toSorted((a, b) => verifiedAtMsOf(a) - verifiedAtMsOf(b))) {
    // The parts of release 0.4.0 have no time. They get only the share, so that an upgrade does not read them all at once.
    const isDue = part.verifiedAtMs !== undefined && part.verifiedAtMs <= dueMs;
    if (bytesLeft <= 0 && !isDue) continue;
    chosen.add(part);
    bytesLeft -= part.bytes;
  }
  return chosen;
}

/** How {@link usableParts} checks parts. */
export interface PartCheck {
  /** The number of backups within which each part is read again. */
  readonly keep: number;
  /** Called with the name of each part that is missing or cannot be read in full. */
  readonly onDamagedPart?: ((name: string) => void) | undefined;
  readonly signal?: AbortSignal;
}

/**
 * Returns the parts of the last backup that the next one may use. It omits those that are missing, truncated, or found damaged.
 *
 * @param earlier - the kept backups, oldest first
 */
export async function usableParts(
  storage: BackupStorage,
  earlier: readonly ScheduledFile[],
  nowMs: number,
  { keep, onDamagedPart, signal }: PartCheck,
): Promise<ListedPart[]> {
  if (earlier.length === 0) return [];
  const sizes = new Map((await storage.list()).map(({ name, bytes }) => [name, bytes]));
  const parts = (await partsOf(storage, earlier.at(-1)!)) ?? [];
  const earlierMs = earlier.map(({ createdAtMs }) => createdAtMs);
  const toVerify = partsToVerify(parts, earlierMs, { keep, nowMs });
  const usable: ListedPart[] = [];
  for (const part of parts) {
    const isIntact =
      sizes.get(part.name) === part.bytes &&
      (!toVerify.has(part) || (await isPartIntact(part, storage.read(part.name)).catch(() => false)));
    signal?.throwIfAborted();
    if (isIntact) usable.push(toVerify.has(part) ? { ...part, verifiedAtMs: nowMs } : part);
    else onDamagedPart?.(part.name);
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
