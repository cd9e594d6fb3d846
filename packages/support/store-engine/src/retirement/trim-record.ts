import type { Batch } from "../database/batch.ts";
import { singleKey, space } from "../database/key.ts";
import { jsonPayload } from "../database/record.ts";

/** The payload of the `r` record. */
export interface TrimRecord {
  /** The cutoff of the last trim. A retired series whose last value is older no longer exists. */
  readonly trimmedMs: number;
}

export function putTrimRecord(batch: Batch, record: TrimRecord): void {
  batch.put(singleKey(space.trimmed), jsonPayload(record));
}
