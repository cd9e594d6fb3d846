import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { ChunkBlocks } from "./chunk-block.ts";
import { encodeDocument } from "./document.ts";
import { encodeFrame, type FrameType, frameType, preambleOf } from "./frame.ts";
import { pack } from "./packed.ts";
import type { BackupRecord } from "./record.ts";
import type { BackupCounts } from "./summary.ts";
import { BackupTally } from "./tally.ts";

export interface EncodeOptions {
  /** Aborts the backup with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called before each frame is yielded, with the counts so far. */
  readonly onProgress?: (counts: BackupCounts) => void;
}

const nothing = new Uint8Array(0);

/**
 * Yields the file of some records. A frame can take long to fill, so an empty piece follows each of its records. The
 * caller can then yield to the event loop, or show that the work continues.
 *
 * @param records - undefined stands for work that has no record
 */
export async function* encodeRecords(
  records: AsyncIterable<BackupRecord | undefined>,
  { signal, onProgress }: EncodeOptions,
): AsyncGenerator<Uint8Array, BackupCounts, void> {
  const tally = new BackupTally();
  const preamble = preambleOf(2);
  const digest = createHash("sha256").update(preamble);
  let checksum = crc32(preamble);
  const frame = (type: FrameType, payload: Uint8Array): Uint8Array => {
    signal?.throwIfAborted();
    const encoded = encodeFrame(type, payload, checksum);
    checksum = encoded.checksum;
    if (type !== frameType.trailer) digest.update(encoded.bytes);
    onProgress?.(tally.counts);
    return encoded.bytes;
  };
  const blocks = new ChunkBlocks();

  const framesOf = function* (record: BackupRecord): Generator<Uint8Array> {
    for (const block of "partition" in record ? blocks.add(record) : blocks.flush())
      yield frame(frameType.chunks, pack(block));
    tally.add(record);
    switch (record.kind) {
      case "header":
        yield preamble;
        return yield frame(frameType.header, encodeDocument(record.header));
      case "parts":
        return yield frame(frameType.parts, pack(encodeDocument(record.parts)));
      case "hosts":
        return yield frame(frameType.hosts, pack(encodeDocument(record.hosts)));
      case "end": {
        const trailer = { ...tally.counts, sha256: digest.digest("hex"), losses: record.losses };
        return yield frame(frameType.trailer, encodeDocument(trailer));
      }
      default:
        yield nothing;
    }
  };
  for await (const record of records) {
    signal?.throwIfAborted();
    yield* record === undefined ? [nothing] : framesOf(record);
  }
  return tally.counts;
}
