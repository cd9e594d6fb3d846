import { encodeChunk, type Partition, type SeriesColumn } from "@mon/store";
import type { EncodedChunk } from "@mon/store/internal";
import { getInteger, putInteger, space, viewOf } from "../database/key.ts";
import { sealed } from "../database/record.ts";
import { chunkKey } from "./chunk-key.ts";

/** Returns the records of a block's chunks, each with its note. There are none without columns. */
export function chunkRecords(
  partition: Partition,
  columns: readonly SeriesColumn[],
  wallMs: number,
): (readonly [key: Uint8Array, value: Uint8Array])[] {
  const fragments = columns.reduce((most, { values }) => Math.max(most, values.length), 0);
  const unpacked = encodeUnpacked({ fragments, wallMs });
  return encodeAll(columns).flatMap((chunk) => {
    const id = { ...partition, idHigh: chunk.idHigh, idLow: chunk.idLow };
    const key = chunkKey(id, space.chunk);
    const note = chunkKey(id, space.unpacked);
    return [[key, sealed(key, chunk.joined)] as const, [note, sealed(note, unpacked)] as const];
  });
}

/** One chunk of columns, or more when their names and labels are too long for one. */
function encodeAll(columns: readonly SeriesColumn[]): EncodedChunk[] {
  if (columns.length === 0) return [];
  try {
    return [encodeChunk(columns, { effort: "fast" })];
  } catch (error) {
    if (!(error instanceof RangeError) || columns.length === 1) throw error;
    const middle = columns.length >>> 1;
    return [...encodeAll(columns.slice(0, middle)), ...encodeAll(columns.slice(middle))];
  }
}

/** The note of a chunk that is not packed. A hand-over sends such a chunk as a piece of the kind `chunk`. */
export interface Unpacked {
  /** The number of fragments that the chunk was made of. For an imported chunk it is 1, or 0 if the chunk was packed. */
  readonly fragments: number;
  /** When it was made, by the writer's clock. */
  readonly wallMs: number;
}

export function encodeUnpacked({ fragments, wallMs }: Unpacked): Uint8Array {
  const payload = new Uint8Array(12);
  const view = viewOf(payload);
  view.setUint32(0, fragments);
  putInteger(view, 4, wallMs);
  return payload;
}

export function decodeUnpacked(payload: Uint8Array): Unpacked {
  const view = viewOf(payload);
  return { fragments: view.getUint32(0), wallMs: getInteger(view, 4) };
}
