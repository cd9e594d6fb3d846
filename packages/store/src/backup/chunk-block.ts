import { ByteWriter } from "../bytes/byte-writer.ts";
import { ByteReader } from "../chunk/byte-reader.ts";
import { Chunk } from "../chunk/chunk.ts";
import { invalidAt } from "./backup-error.ts";
import type { PartitionRecord } from "./record.ts";

/** A block has many partitions, so that its compression removes the series lists that their chunks repeat. */
const blockBytes = 1_048_576;
const reasonLengthMax = 1_024;
const textEncoder = new TextEncoder();

/** Gathers the records of version 2 into blocks. */
export class ChunkBlocks {
  readonly #block = new ByteWriter();

  /** Adds a record, and yields the block if it is full. */
  *add(record: PartitionRecord): Generator<Uint8Array> {
    if (record.kind === "fragments") throw new TypeError("a backup of version 2 has no fragments");
    const { partition, cell = 0 } = record;
    const isChunk = record.kind === "chunk";
    this.#put(textEncoder.encode(partition.hostId));
    this.#put(textEncoder.encode(String(partition.blockStartMs)));
    this.#block.varint(2 * cell + (isChunk ? 0 : 1));
    this.#put(isChunk ? record.bytes : textEncoder.encode(record.reason.slice(0, reasonLengthMax)));
    if (this.#block.length >= blockBytes) yield* this.flush();
  }

  *flush(): Generator<Uint8Array> {
    if (this.#block.length > 0) yield this.#block.bytes.subarray(0, this.#block.length);
    this.#block.length = 0;
  }

  #put(bytes: Uint8Array): void {
    this.#block.varint(bytes.length);
    this.#block.put(bytes);
  }
}

/**
 * Decodes a block. Its chunks are views of `block`.
 *
 * @param offset - where the block's frame begins, for the error
 * @throws {BackupError}
 */
export function* decodeChunkBlock(block: Uint8Array, offset: number): Generator<PartitionRecord> {
  try {
    for (const reader = new ByteReader(block); reader.remaining > 0; ) yield readRecord(reader);
  } catch (cause) {
    throw invalidAt(offset, "chunks of partitions", "other bytes", cause);
  }
}

function readRecord(reader: ByteReader): PartitionRecord {
  const text = (): string => reader.text(reader.varint());
  const partition = { hostId: text(), blockStartMs: Number(text()) };
  const head = reader.varint();
  const cell = Math.floor(head / 2);
  if (head % 2 === 1) return { kind: "damage", partition, cell, reason: text() };
  const bytes = reader.take(reader.varint());
  return { kind: "chunk", partition, cell, bytes, chunk: Chunk.parseLazily(bytes) };
}
