import type { Deletion } from "@mon/store";
import type { DeleteMark } from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import { singleKey, space } from "../database/key.ts";
import { jsonPayload } from "../database/record.ts";

/** A delete that has its place in the journal. */
export interface BegunDelete {
  readonly deletion: Deletion;
  readonly mark: DeleteMark;
  /** The first sequence of the first generation that was written after the delete. */
  readonly keptSequence: number;
}

/** The payload of the `x` record. */
export interface DeleteRecord {
  /** The mark of the last complete delete that had one. */
  readonly mark?: DeleteMark | undefined;
  /** In a shared store, when the last tombstones were written. It increases with each delete. */
  readonly deletedMs?: number | undefined;
  /** A delete with a mark whose tombstones are not written yet. */
  readonly begun?: BegunDelete;
  /** A delete whose tombstones are written, and whose series and last values may still be in the catalogue. */
  readonly unfinished?: {
    readonly deletion: Deletion;
    readonly mark?: DeleteMark | undefined;
    /** The hosts with retired series that it may affect. They cannot be found once their samples are hidden. */
    readonly withRetired?: readonly string[];
  };
}

export function putDeleteRecord(batch: Batch, record: DeleteRecord): void {
  batch.put(singleKey(space.deletes), jsonPayload(record));
}
