import type { Deletion } from "@mon/store";
import type { BackupHeader } from "@mon/store/internal";

/** A delete, and when it ended. If it never did, the time is that of its start. */
export interface RecordedDelete extends Deletion {
  readonly atMs: number;
}

/** How long a store keeps samples. The first rule that matches a series applies, and `retentionMs` applies to all others. */
export interface RecordedRetention {
  readonly retentionMs: number;
  readonly rules: readonly {
    readonly hosts: string;
    readonly match?: string | undefined;
    readonly retentionMs: number;
  }[];
}

/** The document `removals` of a backup. It explains why samples of an older backup are not in this one. */
export interface BackupRemovals {
  readonly format: 1;
  /** No sample from this timestamp on had expired when the backup began. */
  readonly expiredBeforeMs: number;
  /** The retention in force. Absent before release 0.6.0. */
  readonly retention?: RecordedRetention | undefined;
  /** `deletes` has all deletes from this time on. */
  readonly deletesSinceMs: number;
  readonly deletes: readonly RecordedDelete[];
}

/** Returns undefined for a backup from before release 0.5.0, and for a document in a newer format. */
export function removalsOf({ documents }: Pick<BackupHeader, "documents">): BackupRemovals | undefined {
  const removals = documents?.removals === undefined ? undefined : JSON.parse(documents.removals);
  return removals?.format === 1 ? removals : undefined;
}
