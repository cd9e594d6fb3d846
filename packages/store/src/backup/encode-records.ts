import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { ChunkBlocks } from "./chunk-block.ts";
import { encodeDocument } from "./document.ts";
import { FragmentBlocks } from "./fragment-block.ts";
import { type BackupVersion, encodeFrame, type FrameType, frameType, preambleOf } from "./frame.ts";
import { pack } from "./packed.ts";
import type { BackupRecord } from "./record.ts";
import type { BackupCounts } from "./summary.ts";
import { BackupTally } from "./tally.ts";

export interface EncodeOptions {
  /**
   * The version of the format. Default 1, which every release reads. Version 2 keeps samples as compressed columns. It is several
   * times smaller and faster, and releases from 0.4.0 on read it.
   */
  readonly version?: BackupVersion;
  /** Aborts the backup with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called before each frame is yielded, with the counts so far. */
  readonly onProgress?: (counts: BackupCounts) => void;
}

const nothing = new Uint8Array(0);

/**
 * Yields the file of some records. A frame of version 2 can take long to fill, so an empty piece follows each of its records. The
 * caller can then yield to the event loop, or show that the work continues.
 *
 * @param records - undefined stands for work that has no record
 */
export async function* encodeRecords(
  records: AsyncIterable<BackupRecord | undefined>,
  { version = 1, signal, onProgress }: EncodeOptions,
): AsyncGenerator<Uint8Array, BackupCounts, void> {
  const tally = new BackupTally();
  const preamble = preambleOf(version);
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
  const blocks = version === 1 ? new FragmentBlocks() : new ChunkBlocks();
  const blockType = version === 1 ? frameType.fragments : frameType.chunks;

  const framesOf = function* (record: BackupRecord): Generator<Uint8Array> {
    for (const block of "partition" in record ? blocks.add(record) : blocks.flush())
      yield frame(blockType, pack(block));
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
        if (version > 1) yield nothing;
    }
  };
  for await (const record of records) {
    signal?.throwIfAborted();
    yield* record === undefined ? [nothing] : framesOf(record);
  }
  return tally.counts;
}
