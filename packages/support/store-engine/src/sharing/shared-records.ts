/** The records that only a shared store has. */
import type { Deletion } from "@mon/store";
import type { Batch } from "../database/batch.ts";
import type { Database } from "../database/database.ts";
import { endOfSpace, hostKey, hostOfKey, singleKey, space } from "../database/key.ts";
import { jsonOfPayload, jsonPayload, unseal } from "../database/record.ts";
import type { SegmentInfo } from "../segments/format.ts";
import type { Segment } from "../segments/segment-list.ts";
import type { JournalMark } from "./journal-mark.ts";

/** The payload of a `w` record, which lists a journal that is not flushed yet. */
export interface JournalRecord {
  readonly createdMs: number;
  /** What a process knew of a journal that it has listed again. */
  readonly mark?: JournalMark;
}

/** A segment as it was when it left the list. */
export interface ReplacedSegment {
  readonly info: SegmentInfo;
  readonly trimmedMs?: number;
  readonly removed: readonly (readonly [hostId: string, hours: number])[];
  readonly deletions: readonly Deletion[];
}

/** The payload of a `z` record: a journal or segments that are kept for a while, because their outputs can be made from them again. */
export interface Replaced {
  readonly sinceMs: number;
  readonly journal?: { readonly name: string; readonly lastSequence: number };
  readonly segments: readonly ReplacedSegment[];
  /** The names of the segments that have their samples now. */
  readonly outputs: readonly string[];
}

export function journalKey(name: string): Uint8Array {
  return hostKey(space.journal, name);
}

export function replacedKey({ journal, segments }: Replaced): Uint8Array {
  return hostKey(space.replaced, journal?.name ?? segments[0]!.info.name);
}

export function putReplaced(batch: Batch, replaced: Replaced): void {
  batch.put(replacedKey(replaced), jsonPayload(replaced));
}

export function replacedSegmentOf({ info, trimmedMs, removed, tombstones }: Segment): ReplacedSegment {
  const deletions = tombstones.map(({ deletion }) => deletion);
  return { info, ...(Number.isFinite(trimmedMs) && { trimmedMs }), removed: [...removed], deletions };
}

/** Reads the records of a space whose keys are names. */
export async function namedRecords<T>(
  database: Database,
  first: number,
  onDamage: (reason: string) => void,
): Promise<Map<string, T>> {
  const found = new Map<string, T>();
  for await (const entries of database.scan({ gte: singleKey(first), lt: endOfSpace(first) }, { onDamage })) {
    for (const [key, value] of entries) {
      const payload = unseal(key, value);
      if (payload === undefined) onDamage(`the record of ${hostOfKey(key)} does not pass its checksum`);
      else found.set(hostOfKey(key), jsonOfPayload(payload));
    }
  }
  return found;
}
