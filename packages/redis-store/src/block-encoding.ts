import {
  type ChunkVersion,
  type EncodedChunk,
  encodeChunk,
  type Fragment,
  type SeriesColumn,
  StoreError,
} from "@mon/store";
import { ColumnBuilder } from "@mon/store/driver";
import { type BlockContents, foldColumns } from "./read/block-contents.ts";
import { chunkFrom } from "./read/chunk-reader.ts";

/** What a block holds, copied so that it can go to another thread. */
export interface BlockToEncode {
  readonly timestampsMs: Float64Array<ArrayBuffer>;
  /** Where each fragment ends in `bytes`. */
  readonly ends: Uint32Array<ArrayBuffer>;
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly chunks: readonly ChunkParts[];
  /** Of the chunk to be made; default 1. */
  readonly version?: ChunkVersion;
}

interface ChunkParts {
  readonly header: Uint8Array<ArrayBuffer>;
  readonly columns: ReadonlyMap<number, Uint8Array<ArrayBuffer>>;
}

/** What became of a block. */
export type BlockEncoding =
  | { readonly kind: "chunk"; readonly chunk: EncodedChunk }
  /** It is better left as it is: there is nothing in it, or its names and labels are too long for one chunk. */
  | { readonly kind: "left" }
  /** What could not be read must not be deleted. */
  | { readonly kind: "damaged"; readonly reason: string };

/** Copies what was read of a block: it is part of replies that are much larger. */
export function blockToEncode({ fragments, chunks }: BlockContents): BlockToEncode {
  const bytes = new Uint8Array(fragments.reduce((sum, fragment) => sum + fragment.bytes.length, 0));
  const ends = new Uint32Array(fragments.length);
  let end = 0;
  for (const [i, fragment] of fragments.entries()) {
    bytes.set(fragment.bytes, end);
    end += fragment.bytes.length;
    ends[i] = end;
  }
  return {
    timestampsMs: Float64Array.from(fragments, ({ timestampMs }: Fragment) => timestampMs),
    ends,
    bytes,
    chunks: chunks.map(({ header, columns }) => ({
      header: new Uint8Array(header),
      columns: new Map([...columns].map(([index, column]) => [index, new Uint8Array(column)])),
    })),
  };
}

/** Makes one chunk of all that a block holds. */
export function encodeBlock(block: BlockToEncode): BlockEncoding {
  try {
    const columns = foldColumns(columnsOf(block));
    return columns.length === 0
      ? { kind: "left" }
      : { kind: "chunk", chunk: encodeChunk(columns, { effort: "small", version: block.version ?? 1 }) };
  } catch (error) {
    if (error instanceof RangeError) return { kind: "left" };
    if (error instanceof StoreError) return { kind: "damaged", reason: error.message };
    throw error;
  }
}

function* columnsOf({ timestampsMs, ends, bytes, chunks }: BlockToEncode): Generator<SeriesColumn> {
  for (const { header, columns } of chunks) {
    yield* chunkFrom(header, columns).columns();
  }
  const builder = new ColumnBuilder(() => true);
  let begin = 0;
  for (const [i, end] of ends.entries()) {
    builder.add(timestampsMs[i]!, bytes.subarray(begin, end));
    begin = end;
  }
  yield* builder.take();
}
