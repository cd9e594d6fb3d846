import { setImmediate as nextTurn } from "node:timers/promises";
import { blockMs, type Partition } from "@mon/store";
import { comparePartitions } from "@mon/store/internal";
import { firstKeyAfterPartition, parseChunkKey, partitionRange } from "../chunks/chunk-key.ts";
import type { Database, Snapshot } from "../database/database.ts";
import { endOfSpace, singleKey, space } from "../database/key.ts";
import type { Generation } from "../head/generation.ts";
import { HostBlocks } from "../host-blocks.ts";
import type { Segment } from "../segments/segment-list.ts";
import { mergedPartitions, partitionsOfSegments } from "../segments/segment-partitions.ts";

/** The scan of the head yields to the event loop after this many entries. */
const entriesPerTurn = 50_000;
/** The listing yields after this many partitions. With cached directories it does no I/O, and so would block the thread until its end. */
const partitionsPerTurn = 1_000;

/** A snapshot of all places that hold samples. */
interface PartitionSources {
  readonly database: Database;
  readonly snapshot: Snapshot;
  readonly generations: readonly Generation[];
  readonly segments: readonly Segment[];
}

/**
 * Yields the distinct partitions that have data, in the order of `comparePartitions`, optionally only those after `after`. The
 * head usually has the newest ones, so it is scanned, in O(entries), only when the iteration reaches its time range.
 */
export async function* listPartitions(
  sources: PartitionSources,
  after: Partition | undefined,
): AsyncGenerator<Partition> {
  const { generations, segments } = sources;
  const memoryFromMs = Math.min(...generations.map(({ minMs }) => minMs)) - blockMs;
  let inMemory: Partition[] | undefined;
  let next = 0;
  let listed = 0;
  const stored = mergedPartitions(partitionsOfChunks(sources, after), partitionsOfSegments(segments, after));
  for await (const partition of stored) {
    if (partition.blockStartMs > memoryFromMs) {
      inMemory ??= await partitionsInMemory(generations, after);
      while (next < inMemory.length && comparePartitions(inMemory[next]!, partition) < 0)
        yield inMemory[next++]!;
      if (next < inMemory.length && comparePartitions(inMemory[next]!, partition) === 0) next++;
    }
    yield partition;
    if (++listed % partitionsPerTurn === 0) await nextTurn();
  }
  inMemory ??= await partitionsInMemory(generations, after);
  yield* inMemory.slice(next);
}

async function* partitionsOfChunks(
  { database, snapshot }: PartitionSources,
  after: Partition | undefined,
): AsyncGenerator<Partition> {
  const gte = after === undefined ? singleKey(space.chunk) : partitionRange(after, space.chunk).lt;
  for await (const key of database.hop(
    { gte, lt: endOfSpace(space.chunk) },
    firstKeyAfterPartition,
    snapshot,
  )) {
    const parsed = parseChunkKey(key);
    if (parsed !== undefined) yield { hostId: parsed.hostId, blockStartMs: parsed.blockStartMs };
  }
}

async function partitionsInMemory(
  generations: readonly Generation[],
  after: Partition | undefined,
): Promise<Partition[]> {
  const found = new Map<string, Partition>();
  let looked = 0;
  for (const generation of generations) {
    for (const hostId of generation.hosts.keys()) {
      const blocks = new HostBlocks(hostId);
      let lastStartMs: number | undefined;
      for (const entry of generation.entriesOf(hostId, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY)) {
        if (++looked % entriesPerTurn === 0) await nextTurn();
        const blockStartMs = blocks.startOf(generation.timestampsMs[entry]!);
        if (blockStartMs === lastStartMs) continue;
        lastStartMs = blockStartMs;
        const partition = { hostId, blockStartMs };
        if (after !== undefined && comparePartitions(partition, after) <= 0) continue;
        found.set(`${hostId}/${blockStartMs}`, partition);
      }
    }
  }
  return [...found.values()].sort(comparePartitions);
}
