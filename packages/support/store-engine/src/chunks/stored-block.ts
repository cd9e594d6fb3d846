import type { Partition } from "@mon/store";
import type { Database, Entry, Snapshot } from "../database/database.ts";
import { space } from "../database/key.ts";
import { freeOwn } from "../memory.ts";
import { partitionRange } from "./chunk-key.ts";
import { type JoinedRecords, joinRecords } from "./joined-records.ts";

/** All chunks of a partition as they are in LevelDB, in a snapshot or now. */
export async function recordsOfPartition(
  database: Database,
  partition: Partition,
  onDamage: (reason: string) => void,
  snapshot?: Snapshot,
): Promise<JoinedRecords> {
  return joinOwn(await entriesOfPartition(database, partition, onDamage, snapshot));
}

/** All chunks of a partition, in a snapshot or now. */
export async function entriesOfPartition(
  database: Database,
  partition: Partition,
  onDamage: (reason: string) => void,
  snapshot?: Snapshot,
): Promise<Entry[]> {
  const found: Entry[] = [];
  const options = { onDamage, page: "short", ...(snapshot !== undefined && { snapshot }) } as const;
  for await (const entries of database.scan(partitionRange(partition, space.chunk), options))
    found.push(...entries);
  return found;
}

/** Joins entries that have no other user, and frees their memory. */
export function joinOwn(entries: readonly Entry[]): JoinedRecords {
  const parts = entries.flat();
  const joined = joinRecords(parts);
  const kept = new Set<Uint8Array>(joined.apart.values());
  for (const part of parts) if (!kept.has(part)) freeOwn(part);
  return joined;
}
