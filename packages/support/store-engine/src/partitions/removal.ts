import { setImmediate as nextTurn } from "node:timers/promises";
import { nextBackgroundTurn } from "@mon/base/node";
import { fragmentId, type Partition, StoreError } from "@mon/store";
import { ColumnBuilder, murmur3, type PieceName } from "@mon/store/internal";
import { noteKeyOf } from "../chunks/chunk-key.ts";
import { chunkRecords } from "../chunks/chunk-records.ts";
import { joinOwn } from "../chunks/stored-block.ts";
import type { BatchLog } from "../database/batch-log.ts";
import { blockEnd } from "../host-blocks.ts";
import type { Merger } from "../merge/merger.ts";
import { hasPartition, hourBitOf, type Segment } from "../segments/segment-list.ts";
import { chunksOfPartition } from "./partition-chunks.ts";
import {
  type ExportDeps,
  exportRecords,
  mayNameChunk,
  piecesInSegments,
  rangeOfBlock,
  turnBytes,
} from "./partition-export.ts";

export interface RemovalDeps extends Omit<ExportDeps, "onDamage"> {
  readonly batches: BatchLog;
  readonly merger: Pick<Merger, "remove">;
  readonly now: () => number;
  /** Runs a task exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  /** Called for each partition that was hidden in segments. */
  readonly onHidden: (partition: Partition) => Promise<void>;
}

/** A partition, and the names of some of its pieces. */
export interface NamedPieces {
  readonly partition: Partition;
  readonly ids: readonly PieceName[];
}

/** The result of a removal. */
export interface RemovalResult {
  readonly removed: number;
  /** The estimated number of pieces that remain. It is 0 only if none does. */
  readonly left: number;
}

/** Removes exactly the named pieces from the head, the segments and the chunks; see `EngineStore.removeParts`. */
export async function removeParts(
  deps: RemovalDeps,
  parts: readonly NamedPieces[],
): Promise<RemovalResult[]> {
  const { head, merger, chunkFilter } = deps;
  const results: { removed: number; left: number }[] = [];
  for (const part of parts) {
    await nextBackgroundTurn();
    results.push({ removed: await removeFromHead(deps, part), left: 0 });
  }
  const add = (index: number, { removed, left }: RemovalResult): void => {
    results[index]!.removed += removed;
    results[index]!.left += left;
  };
  return await merger.remove(async (segments, hide) => {
    const hidden: Partition[] = [];
    for (const [index, part] of parts.entries()) {
      const result = await matchInSegments(deps, segments, part);
      if (result.removed > 0) hidden.push(part.partition);
      add(index, result);
    }
    await hide(hidden);
    for (const partition of hidden) await deps.onHidden(partition);
    for (const [index, { partition, ids }] of parts.entries()) {
      if (chunkFilter.mayHave(partition))
        add(index, await deps.exclusively(() => removeFromChunks(deps, partition, ids)));
    }
    // Other reports of a partition may be in the head, or may have been flushed to new segments meanwhile.
    const later = deps.segments.all.filter((segment) => !segments.includes(segment));
    for (const [index, { partition }] of parts.entries()) {
      const { startMs, endMs } = rangeOfBlock(partition);
      const { list, release } = head.fragmentsOf(partition.hostId, startMs, endMs);
      release();
      results[index]!.left += list.length + later.filter((one) => hourBitOf(one, partition) !== 0).length;
    }
    return results;
  });
}

/** @returns the number of removed fragments */
function removeFromHead({ head }: RemovalDeps, { partition, ids }: NamedPieces): Promise<number> {
  const wanted = new Set(ids.map(nameOf));
  let hashedBytes = 0;
  return head.removeFragments(partition.hostId, rangeOfBlock(partition), async (timestampMs, bytes) => {
    const { high: idHigh, low: idLow } = murmur3(bytes);
    hashedBytes += bytes.length;
    if (hashedBytes >= turnBytes) {
      hashedBytes = 0;
      await nextTurn();
    }
    return wanted.has(nameOf({ timestampMs, idHigh, idLow }));
  });
}

/**
 * Removes pieces from a partition's chunks in one synced batch. A named chunk is deleted. Named fragments are cut out of the
 * other chunks, whose rest becomes a new chunk. The chunks must not change meanwhile.
 *
 * @throws {StoreError} STORE_CORRUPT, and removes nothing, when not all of it can be read
 */
async function removeFromChunks(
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
 * Decides whether a partition can be hidden in the segments, which needs all of its pieces there to be named. Otherwise the segments have
 * newer samples, and the whole partition stays.
 *
 * @throws {StoreError} STORE_CORRUPT when not all of it can be read
 */
async function matchInSegments(
  { partitionCache }: RemovalDeps,
  segments: readonly Segment[],
  { partition, ids }: NamedPieces,
): Promise<RemovalResult> {
  const having: Segment[] = [];
  for (const segment of segments) if (await hasPartition(segment, partition)) having.push(segment);
  if (having.length === 0 || !mayNameChunk(partition, ids)) return { removed: 0, left: having.length };
  const wanted = new Set(ids.map(nameOf));
  const onDamage = (reason: string): never => {
    throw new StoreError("STORE_CORRUPT", `the partition cannot be read in full: ${reason}`);
  };
  const own: string[] = [];
  await nextBackgroundTurn();
  for await (const piece of piecesInSegments({ partitionCache, onDamage }, having, partition))
    own.push(nameOf(piece));
  const areNamed = own.every((name) => wanted.has(name));
  return areNamed ? { removed: own.length, left: 0 } : { removed: 0, left: own.length };
}

function nameOf(name: PieceName): string {
  return `${name.timestampMs}/${fragmentId(name)}`;
}
