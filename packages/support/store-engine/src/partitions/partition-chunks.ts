import type { Partition } from "@mon/store";
import type { Piece } from "@mon/store/internal";
import type { ChunkFilter } from "../chunks/chunk-filter.ts";
import { noteKeyOf, parseChunkKey, partitionRange } from "../chunks/chunk-key.ts";
import { decodeUnpacked } from "../chunks/chunk-records.ts";
import { entriesOfPartition } from "../chunks/stored-block.ts";
import { describeChunk } from "../chunks/stored-chunk.ts";
import type { Database, Entry, Snapshot } from "../database/database.ts";
import { space } from "../database/key.ts";
import { unseal } from "../database/record.ts";
import type { Head } from "../head/head.ts";
import { blockEnd } from "../host-blocks.ts";

/** A chunk of a partition. */
export interface PartitionChunk {
  readonly entry: Entry;
  /** Undefined for a chunk that is too large for a message, and is sent as fragments instead. */
  readonly piece: Piece | undefined;
}

/** A chunk of more bytes would not fit into a message. */
const pieceBytesMax = 512 * 1024;

/** The chunks of a partition in a snapshot. Those that do not pass their checksum are named to `onDamage`, and left out. */
export async function chunksOfPartition(
  database: Database,
  partition: Partition,
  snapshot: Snapshot,
  onDamage: (reason: string) => void,
): Promise<PartitionChunk[]> {
  const entries = await entriesOfPartition(database, partition, onDamage, snapshot);
  // The notes are read by key. A scan would run through the deletion markers of all later partitions until it found a live
  // note.
  const noteKeys = entries.map(([key]) => noteKeyOf(key));
  const unpacked = new Set<string>();
  for (const [key, value] of await database.entriesOf(noteKeys, onDamage, { snapshot })) {
    const note = unseal(key, value);
    if (note === undefined || decodeUnpacked(note).fragments > 0) unpacked.add(textOf(key));
  }
  const chunks: PartitionChunk[] = [];
  for (const entry of entries) {
    const [key, value] = entry;
    const name = parseChunkKey(key);
    const bytes = unseal(key, value);
    if (name === undefined || bytes === undefined) onDamage(describeChunk(name));
    else if (value.length > pieceBytesMax) chunks.push({ entry, piece: undefined });
    else {
      const { blockStartMs: timestampMs, idHigh, idLow } = name;
      const kind = unpacked.has(textOf(noteKeyOf(key))) ? "chunk" : "packed";
      chunks.push({ entry, piece: { kind, timestampMs, idHigh, idLow, bytes } });
    }
  }
  return chunks;
}

/** Whether neither the head nor LevelDB has anything of a partition. The head is looked at first, because fragments move out of it. */
export async function isOnlyInSegments(
  {
    head,
    database,
    chunkFilter,
  }: { readonly head: Head; readonly database: Database; readonly chunkFilter: ChunkFilter },
  partition: Partition,
): Promise<boolean> {
  if (isInHead(head, partition)) return false;
  if (!chunkFilter.mayHave(partition)) return true;
  return (await database.firstKey(partitionRange(partition, space.chunk))) === undefined;
}

export function isInHead(head: Head, { hostId, blockStartMs }: Partition): boolean {
  const { list, release } = head.fragmentsOf(hostId, blockStartMs, blockEnd(blockStartMs));
  release();
  return list.length > 0;
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}
