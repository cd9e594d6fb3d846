import { fragmentId, type Partition, StoreError } from "@mon/store";
import { ColumnBuilder, type PieceName } from "@mon/store/internal";
import { noteKeyOf } from "../chunks/chunk-key.ts";
import { chunkRecords } from "../chunks/chunk-records.ts";
import { joinOwn } from "../chunks/stored-block.ts";
import type { BatchLog } from "../database/batch-log.ts";
import type { Database } from "../database/database.ts";
import { blockEnd } from "../host-blocks.ts";
import type { Segment } from "../segments/segment-list.ts";
import type { PartitionCache } from "./partition-cache.ts";
import { chunksOfPartition } from "./partition-chunks.ts";
import { type ExportDeps, exportRecords, piecesInSegments } from "./partition-export.ts";

export interface RemovalDeps
  extends Omit<ExportDeps, "head" | "chunkFilter" | "segments" | "partitionCache" | "onDamage"> {
  readonly database: Database;
  readonly batches: BatchLog;
  readonly now: () => number;
}

/** The result of a removal. */
export interface RemovalResult {
  readonly removed: number;
  /** The number of pieces that remain. */
  readonly left: number;
}

/**
 * Removes pieces from a partition's chunks in one synced batch. A named chunk is deleted. Named fragments are cut out of the
 * other chunks, whose rest becomes a new chunk. The chunks must not change meanwhile.
 *
 * @throws {StoreError} STORE_CORRUPT, and removes nothing, when not all of it can be read
 */
export async function removeFromChunks(
  deps: RemovalDeps,
  partition: Partition,
  names: readonly PieceName[],
): Promise<RemovalResult> {
  const { database, batches, now } = deps;
  const wanted = new Set(names.map(nameOf));
  let damage: string | undefined;
  const onDamage = (reason: string): void => {
    damage ??= reason;
  };
  const snapshot = database.snapshot();
  const chunks = await chunksOfPartition(database, partition, snapshot, onDamage).finally(() =>
    snapshot.close(),
  );
  const named = chunks.filter(({ piece }) => piece !== undefined && wanted.delete(nameOf(piece)));
  const others = chunks.filter((chunk) => !named.includes(chunk));
  const otherKeys = others.map(({ entry: [key] }) => key);
  const cut = new ColumnBuilder(() => true);
  let kept = 0;
  let removed = 0;
  if (wanted.size > 0) {
    const records = joinOwn(others.map(({ entry }) => entry));
    for await (const fragment of exportRecords({ ...deps, onDamage }, partition, records)) {
      const { timestampMs, bytes } = fragment;
      if (wanted.has(nameOf(fragment))) removed++;
      else {
        cut.add(timestampMs, bytes);
        kept++;
      }
    }
  }
  if (damage !== undefined)
    throw new StoreError("STORE_CORRUPT", `the partition cannot be read in full: ${damage}`);
  const isCut = removed > 0;
  const gone = [...named.map(({ entry: [key] }) => key), ...(isCut ? otherKeys : [])];
  if (gone.length > 0)
    await batches.append((batch) => {
      for (const key of gone) {
        batch.delete(key);
        batch.delete(noteKeyOf(key));
      }
      // The puts follow the deletes, because the new chunk may have the key of a deleted one.
      const made = isCut ? chunkRecords(partition, cut.take(), now()) : [];
      for (const [key, value] of made) batch.putSealed(key, value);
      batch.touch({ minMs: partition.blockStartMs, maxMs: blockEnd(partition.blockStartMs) });
    });
  return { removed: named.length + removed, left: isCut ? kept : others.length };
}

/**
 * Hides a partition in the segments if all of its pieces there are named. Otherwise the segments have newer samples, and the
 * whole partition stays.
 *
 * @throws {StoreError} STORE_CORRUPT, and removes nothing, when not all of it can be read
 */
export async function removeFromSegments(
  partitionCache: PartitionCache,
  segments: readonly Segment[],
  partition: Partition,
  names: readonly PieceName[],
  hide: () => Promise<void>,
): Promise<RemovalResult> {
  const wanted = new Set(names.map(nameOf));
  const onDamage = (reason: string): never => {
    throw new StoreError("STORE_CORRUPT", `the partition cannot be read in full: ${reason}`);
  };
  const own: string[] = [];
  for await (const piece of piecesInSegments({ partitionCache, onDamage }, segments, partition))
    own.push(nameOf(piece));
  if (own.length === 0 || !own.every((name) => wanted.has(name))) return { removed: 0, left: own.length };
  await hide();
  return { removed: own.length, left: 0 };
}

function nameOf(name: PieceName): string {
  return `${name.timestampMs}/${fragmentId(name)}`;
}
