import type { StoredFile } from "./backup-storage.ts";

/** A scheduled backup, `mon-<broker>-<time>.backup`. */
export interface ScheduledFile extends StoredFile {
  readonly brokerId: string;
  /** When the backup was started, in milliseconds since the Unix epoch. */
  readonly createdAtMs: number;
}

export function scheduledName(brokerId: string, createdAtMs: number): string {
  return `mon-${brokerId}-${new Date(createdAtMs).toISOString().replaceAll(":", "")}.backup`;
}

/** The reverse of {@link scheduledName}. Returns undefined for any other name. */
export function parseScheduledName(name: string): Omit<ScheduledFile, keyof StoredFile> | undefined {
  const [, brokerId, ...time] =
    /^mon-(.+)-(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\.backup$/.exec(name) ?? [];
  const createdAtMs = Date.parse(time.join(":"));
  return brokerId === undefined || Number.isNaN(createdAtMs) ? undefined : { brokerId, createdAtMs };
}

/** Returns the scheduled backups among files, newest first. */
export function scheduledFiles(files: readonly StoredFile[]): ScheduledFile[] {
  return files
    .flatMap((file) => {
      const parsed = parseScheduledName(file.name);
      return parsed === undefined ? [] : [{ ...file, ...parsed }];
    })
    .sort((a, b) => b.createdAtMs - a.createdAtMs);
}
