import { Chunk, type Partition, StoreError } from "@mon/store";
import type { Database, KeyRange, Snapshot } from "../database/database.ts";
import { unseal } from "../database/record.ts";
import { parseChunkKey } from "./chunk-key.ts";

/** A chunk as it is in LevelDB. */
export interface StoredChunk {
  readonly key: Uint8Array;
  /** The stored value, including its checksum. */
  readonly value: Uint8Array;
  readonly partition: Partition;
  readonly chunk: Chunk;
}

/** Yields the chunks in a key range and verifies their checksums. A damaged chunk is skipped and reported to `onDamage`. */
export async function* scanChunks(
  database: Database,
  range: KeyRange,
  onDamage: (reason: string) => void,
  snapshot?: Snapshot,
): AsyncGenerator<StoredChunk[]> {
  const options = snapshot === undefined ? { onDamage } : { onDamage, snapshot };
  for await (const entries of database.scan(range, options)) {
    const chunks: StoredChunk[] = [];
    for (const [key, value] of entries) {
      const chunk = storedChunk(key, value, onDamage);
      if (chunk !== undefined) chunks.push(chunk);
    }
    yield chunks;
  }
}

/** Parses the chunk of a record. If it is damaged, this reports it to `onDamage` and returns undefined. */
export function storedChunk(
  key: Uint8Array,
  value: Uint8Array,
  onDamage: (reason: string) => void,
  parse: (bytes: Uint8Array) => Chunk = Chunk.parse,
): StoredChunk | undefined {
  const partition = parseChunkKey(key);
  const payload = unseal(key, value);
  if (partition === undefined || payload === undefined) {
    onDamage(describeChunk(partition));
    return undefined;
  }
  try {
    return { key, value, partition, chunk: parse(payload) };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    onDamage(`${describeChunk(partition)}: ${error.message}`);
    return undefined;
  }
}

/** Describes a chunk that does not pass its checksum. */
export function describeChunk(partition: Partition | undefined): string {
  if (partition === undefined) return "a chunk with a damaged key";
  const { hostId, blockStartMs } = partition;
  return `a chunk of ${hostId} from ${new Date(blockStartMs).toISOString()} does not pass its checksum`;
}
