import { instantAt, wordAt } from "./fragment-field.ts";

/** Names a chunk of a host: the start of its block, and its content id. */
export interface ChunkName {
  readonly blockStartMs: number;
  readonly idHigh: number;
  readonly idLow: number;
}

/** The size of the field name of a chunk's header. The field name of a column appends the column's number in four bytes. */
const chunkFieldBytes = 16;

export function columnField(chunk: Uint8Array, index: number): Buffer {
  const field = Buffer.allocUnsafe(chunkFieldBytes + 4);
  field.set(chunk);
  field.writeUInt32BE(index, chunkFieldBytes);
  return field;
}

/** Parses the field name of a chunk's header. Returns undefined for any other field. */
export function readChunkField(field: Uint8Array): ChunkName | undefined {
  if (field.length !== chunkFieldBytes) return undefined;
  return { blockStartMs: instantAt(field, 0), idHigh: wordAt(field, 8), idLow: wordAt(field, 12) };
}
