import { invalidAt } from "./backup-error.ts";
import { jsonOf } from "./document.ts";

/**
 * A file with samples of an incremental backup. It has the format of a backup, and consists of cells. A cell is one hour of a group of
 * hosts. Later backups list the same file for as long as one of its cells is unchanged.
 */
export interface ListedPart {
  /** The name of the file, which is in the folder of the backup. */
  readonly name: string;
  readonly bytes: number;
  /** As in its trailer. */
  readonly sha256: string;
  /** The start of the day of UTC in which its partitions start. */
  readonly dayMs: number;
  /** For each cell its fingerprint, {@link unknownCell} or {@link unusedCell}, separated by commas. */
  readonly cells: string;
  /** The start of the last backup that wrote it or read it without finding damage. Release 0.4.0 does not set it. */
  readonly verifiedAtMs?: number | undefined;
}

/** The cell belongs to the backup, but no later one may use it. */
export const unknownCell = "?";
/** The cell has changed or is gone, and does not belong to the backup. */
export const unusedCell = "";

/** @throws {BackupError} */
export function decodeParts(bytes: Uint8Array, offset: number): readonly ListedPart[] {
  const parts = jsonOf(bytes, offset);
  if (Array.isArray(parts) && parts.every(isPart)) return parts;
  throw invalidAt(offset, "a list of parts", "another document");
}

function isPart(value: unknown): value is ListedPart {
  const { name, bytes, sha256, dayMs, cells, verifiedAtMs = 0 } = Object(value);
  return (
    [name, sha256, cells].every((text) => typeof text === "string") &&
    [bytes, dayMs].every(Number.isSafeInteger) &&
    Number.isFinite(verifiedAtMs) &&
    /^[^/\\]+\.part$/.test(name)
  );
}
