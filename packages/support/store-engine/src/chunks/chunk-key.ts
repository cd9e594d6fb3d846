import { blockMs, type Partition } from "@mon/store";
import type { KeyRange } from "../database/database.ts";
import { endOfSpace, getInteger, numberKey, putInteger, singleKey, space, viewOf } from "../database/key.ts";

/** The fields of a chunk's key. The chunk's note in the key space `q`, which marks it as not packed, has the same fields. */
export interface ChunkKey extends Partition {
  readonly idHigh: number;
  readonly idLow: number;
}

/** The keys of all chunks. */
export const allChunks: KeyRange = { gte: singleKey(space.chunk), lt: endOfSpace(space.chunk) };

/** The offset of the host id, after the key space byte and the block start. */
const hostOffset = 1 + 8;
/** Bytes after the host's id: a zero byte and the chunk's id. */
const tailBytes = 1 + 8;

/** Returns the key of a chunk. If `first` is `space.unpacked`, it returns the key that marks the chunk as not yet packed. */
export function chunkKey({ hostId, blockStartMs, idHigh, idLow }: ChunkKey, first: number): Uint8Array {
  const key = partitionPrefix({ hostId, blockStartMs }, first, tailBytes);
  const view = viewOf(key);
  view.setUint32(key.length - 8, idHigh);
  view.setUint32(key.length - 4, idLow);
  return key;
}

/** The key of the note that a chunk is not packed, from the chunk's own key. */
export function noteKeyOf(key: Uint8Array): Uint8Array {
  // `slice` would not copy if LevelDB returned a Buffer.
  const note = new Uint8Array(key);
  note[0] = space.unpacked;
  return note;
}

function partitionPrefix({ hostId, blockStartMs }: Partition, first: number, room: number): Uint8Array {
  const key = new Uint8Array(hostOffset + hostId.length + room);
  key[0] = first;
  putInteger(viewOf(key), 1, blockStartMs);
  for (let i = 0; i < hostId.length; i++) key[hostOffset + i] = hostId.charCodeAt(i);
  return key;
}

/** Parses a chunk's key. Returns undefined if it is malformed. */
export function parseChunkKey(key: Uint8Array): ChunkKey | undefined {
  const tail = key.length - tailBytes;
  if (tail <= hostOffset || key[tail] !== 0) return undefined;
  const view = viewOf(key);
  return {
    blockStartMs: getInteger(view, 1),
    // Spreading the bytes takes ten times as long.
    hostId: Reflect.apply(String.fromCharCode, undefined, key.subarray(hostOffset, tail)),
    idHigh: view.getUint32(tail + 1),
    idLow: view.getUint32(tail + 5),
  };
}

/** Whether two keys are of one partition. */
export function isSamePartition(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = a.length - tailBytes; i > 0; i--) if (a[i] !== b[i]) return false;
  return true;
}

/** The keys of a partition. */
export function partitionRange(partition: Partition, first: number): KeyRange {
  const gte = partitionPrefix(partition, first, 1);
  const lt = gte.slice();
  // This replaces the zero byte after the host id. No id contains a character this low.
  lt[lt.length - 1] = 1;
  return { gte, lt };
}

/** The least key after those of the partition that a key belongs to. */
export function firstKeyAfterPartition(key: Uint8Array): Uint8Array {
  const prefix = key.slice(0, key.length - tailBytes + 1);
  prefix[prefix.length - 1] = 1;
  return prefix;
}

/** The least key of any host whose block begins at `blockStartMs` or later. */
export function firstKeyOfBlock(blockStartMs: number, first: number = space.chunk): Uint8Array {
  return numberKey(first, blockStartMs);
}

/** Returns the key range of all blocks that ended at or before a time, which may be infinite. The range is empty for NaN. */
export function rangeOfEnded(instantMs: number, first: number): KeyRange {
  const { MIN_SAFE_INTEGER: least, MAX_SAFE_INTEGER: greatest } = Number;
  const startMs = Math.floor(instantMs) - blockMs + 1;
  return {
    gte: singleKey(first),
    lt: firstKeyOfBlock(startMs > least ? Math.min(startMs, greatest) : least, first),
  };
}
