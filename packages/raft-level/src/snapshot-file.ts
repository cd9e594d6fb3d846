import { type FileHandle, open } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { RaftError } from "@mon/raft";
import { decodeConfState, encodeConfState, type SnapshotPoint } from "@mon/raft/core";
import type { LogPosition, SnapshotMeta } from "@mon/raft/storage";
import { decodeText, getInteger, putInteger, viewOf } from "./bytes.ts";

const magic = 0x4d52_534e; // MRSN
const formatVersion = 1;

/**
 * The fixed header holds magic, version, membership length, index, term and membership index. The membership and a checksum
 * follow.
 */
const fixedHeadBytes = 36;
const checksumBytes = 4;
/** The footer holds the content's length and checksum, and a checksum over these that continues the header's. */
const tailBytes = 16;
/** Limit on the encoded membership. It is enough for thousands of members. */
const maxConfBytes = 16 * 1024 * 1024;

/** Bytes per read and write. */
export const pieceBytes: number = 256 * 1024;

/** Returns the file name of a snapshot. Names sort in log order. */
export function snapshotName({ index, term }: LogPosition): string {
  return `${String(index).padStart(16, "0")}-${String(term).padStart(16, "0")}.snapshot`;
}

/** The position in a file name; undefined when it is not that of a snapshot. */
export function positionOfName(name: string): LogPosition | undefined {
  const match = /^(\d{16})-(\d{16})\.snapshot$/.exec(name);
  return match === null ? undefined : { index: Number(match[1]), term: Number(match[2]) };
}

/** Encodes the header that precedes a snapshot's content. */
export function encodeSnapshotHead({ index, term, conf, confIndex, timestampMs }: SnapshotPoint): Buffer {
  // The timestamp is a field of the membership's JSON, where earlier releases ignore it.
  const confBytes = Buffer.from(
    JSON.stringify({ ...JSON.parse(decodeText(encodeConfState(conf))), timestampMs }),
  );
  const checksumAt = fixedHeadBytes + confBytes.length;
  const bytes = Buffer.alloc(checksumAt + checksumBytes);
  const view = viewOf(bytes);
  view.setUint32(0, magic);
  view.setUint32(4, formatVersion);
  view.setUint32(8, confBytes.length);
  putInteger(view, 12, index);
  putInteger(view, 20, term);
  putInteger(view, 28, confIndex);
  bytes.set(confBytes, fixedHeadBytes);
  view.setUint32(checksumAt, crc32(bytes.subarray(0, checksumAt)));
  return bytes;
}

/** Encodes the footer that follows the content. */
export function encodeSnapshotTail(head: Buffer, sizeBytes: number, checksum: number): Buffer {
  const bytes = Buffer.alloc(tailBytes);
  const view = viewOf(bytes);
  putInteger(view, 0, sizeBytes);
  view.setUint32(8, checksum);
  view.setUint32(12, crc32(bytes.subarray(0, 12), head.readUInt32BE(head.length - checksumBytes)));
  return bytes;
}

/** A snapshot's file, open for reading. */
export class SnapshotFile {
  readonly meta: SnapshotMeta;
  readonly #path: string;
  readonly #file: FileHandle;
  readonly #start: number;

  private constructor(path: string, file: FileHandle, meta: SnapshotMeta, start: number) {
    this.#path = path;
    this.#file = file;
    this.meta = meta;
    this.#start = start;
  }

  /**
   * Opens a file and verifies everything but the content.
   *
   * @throws {RaftError} RAFT_SNAPSHOT_CORRUPT, RAFT_STORAGE_UNSUPPORTED, or an error of the file system
   */
  static async open(path: string, position: LogPosition): Promise<SnapshotFile> {
    const file = await open(path, "r");
    try {
      const { size } = await file.stat();
      const fixed = await readAt(file, 0, Math.min(fixedHeadBytes, size));
      const confBytes = size < fixedHeadBytes ? Number.POSITIVE_INFINITY : fixed.readUInt32BE(8);
      const start = fixedHeadBytes + confBytes + checksumBytes;
      if (confBytes > maxConfBytes || start + tailBytes > size || fixed.readUInt32BE(0) !== magic) {
        throw damaged(path, position, "the file does not begin as a snapshot");
      }
      const head = await readAt(file, 0, start);
      if (crc32(head.subarray(0, start - checksumBytes)) !== head.readUInt32BE(start - checksumBytes)) {
        throw damaged(path, position, "the checksum of the head is wrong");
      }
      const version = head.readUInt32BE(4);
      if (version > formatVersion) {
        const got = `expected format ${formatVersion} or older, got ${version}; a newer release wrote it`;
        throw new RaftError("RAFT_STORAGE_UNSUPPORTED", `${path}: ${got}`);
      }
      const tail = await readAt(file, size - tailBytes, tailBytes);
      const sizeBytes = getInteger(viewOf(tail), 0);
      const checksum = tail.readUInt32BE(8);
      if (!tail.equals(encodeSnapshotTail(head, sizeBytes, checksum))) {
        throw damaged(path, position, "the checksum of the end is wrong");
      }
      if (start + sizeBytes + tailBytes !== size) {
        throw damaged(
          path,
          position,
          `the file has ${size} bytes, but declares ${start + sizeBytes + tailBytes}`,
        );
      }
      const view = viewOf(head);
      const json = head.subarray(fixedHeadBytes, start - checksumBytes);
      const conf = decodeConfState(json);
      const { timestampMs } = JSON.parse(decodeText(json)) as Pick<SnapshotPoint, "timestampMs">;
      const meta: SnapshotMeta = {
        index: getInteger(view, 12),
        term: getInteger(view, 20),
        conf,
        confIndex: getInteger(view, 28),
        ...(timestampMs !== undefined && { timestampMs }),
        sizeBytes,
        crc32: checksum,
      };
      if (meta.index !== position.index || meta.term !== position.term) {
        throw damaged(path, position, `the file holds another snapshot, ${meta.index} of term ${meta.term}`);
      }
      return new SnapshotFile(path, file, meta, start);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /**
   * Yields the content in chunks that the caller may keep. @throws {RaftError} RAFT_SNAPSHOT_CORRUPT, possibly after the
   * last chunk
   */
  async *pieces(): AsyncGenerator<Uint8Array> {
    let checksum = 0;
    for (let at = 0; at < this.meta.sizeBytes; ) {
      const piece = await readAt(
        this.#file,
        this.#start + at,
        Math.min(pieceBytes, this.meta.sizeBytes - at),
      );
      if (piece.length === 0) throw damaged(this.#path, this.meta, "the file is cut short");
      checksum = crc32(piece, checksum);
      at += piece.length;
      yield piece;
    }
    if (checksum !== this.meta.crc32) {
      throw damaged(this.#path, this.meta, "the checksum of the content is wrong");
    }
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}

/** Reads `bytes` bytes at a position, or fewer at the end of the file. */
async function readAt(file: FileHandle, position: number, bytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.allocUnsafeSlow(bytes), position });
  return buffer.subarray(0, bytesRead);
}

function damaged(path: string, { index }: LogPosition, message: string): RaftError {
  return new RaftError("RAFT_SNAPSHOT_CORRUPT", `${path}: ${message}`, { index });
}
