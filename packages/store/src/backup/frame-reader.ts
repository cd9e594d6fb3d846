import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { BackupError, invalidAt } from "./backup-error.ts";
import { ByteSource, type Pieces } from "./byte-source.ts";
import {
  type BackupVersion,
  type FrameType,
  frameHeadBytes,
  frameTailBytes,
  frameType,
  magicBytes,
  payloadBytesMax,
  preambleOf,
} from "./frame.ts";

/** A frame whose checksum has been verified. */
export interface Frame {
  readonly type: FrameType;
  /** The frame's byte offset in the backup. */
  readonly offset: number;
  readonly payload: Uint8Array;
}

const frameTypes: ReadonlySet<number> = new Set(Object.values(frameType));

/** Reads the frames of a backup from bytes in pieces of any size. Holds one frame. */
export class FrameReader {
  readonly #source: ByteSource;
  readonly #digest = createHash("sha256");
  #checksum = 0;

  constructor(pieces: Pieces) {
    this.#source = new ByteSource(pieces);
  }

  /** Bytes read so far. */
  get offset(): number {
    return this.#source.offset;
  }

  /** Reads and checks the preamble. @throws {BackupError} */
  async begin(): Promise<BackupVersion> {
    const preamble = preambleOf(1);
    const bytes = await this.#source.take(preamble.length);
    const isBackup =
      bytes.length === preamble.length && bytes.every((byte, i) => i >= magicBytes || byte === preamble[i]);
    if (!isBackup) throw invalidAt(0, "the beginning of a backup", "something else");
    const version = (bytes[magicBytes]! << 8) | bytes[magicBytes + 1]!;
    if (version !== 1 && version !== 2) {
      const message = `expected a backup of version 1 or 2, got version ${version} at byte ${magicBytes}`;
      throw new BackupError("STORE_VERSION_UNKNOWN", magicBytes, message);
    }
    this.#digest.update(bytes);
    this.#checksum = crc32(bytes);
    return version;
  }

  /** Reads the next frame. @throws {BackupError} also at the end of the input, because a backup must end with a trailer */
  async next(): Promise<Frame> {
    const { offset } = this;
    const head = await this.#source.take(frameHeadBytes);
    if (head.length < frameHeadBytes) throw this.#cutShort(offset);
    const type = head[0]!;
    const length = viewOf(head).getUint32(1);
    if (!frameTypes.has(type) || length > payloadBytesMax)
      throw invalidAt(offset, "a frame", "something else");
    const body = await this.#source.take(length + frameTailBytes);
    if (body.length < length + frameTailBytes) throw this.#cutShort(offset);
    const payload = body.subarray(0, length);
    const checksum = crc32(payload, crc32(head, this.#checksum));
    if (checksum !== viewOf(body).getUint32(length))
      throw invalidAt(offset, "a whole frame", "one that does not match its checksum");
    this.#checksum = checksum;
    if (type !== frameType.trailer) this.#digest.update(head).update(body);
    // The type was checked against `frameTypes` above.
    return { type: type as FrameType, offset, payload };
  }

  /** Checks that the input has ended. @throws {BackupError} if more bytes follow */
  async end(): Promise<void> {
    const { offset } = this;
    const more = await this.#source.take(1);
    if (more.length > 0) throw invalidAt(offset, "the end", "more bytes");
  }

  /** Returns the SHA-256 of everything before the trailer, in hexadecimal. Call it once, after the trailer was read. */
  sha256(): string {
    return this.#digest.digest("hex");
  }

  /** Closes the source; what was not read is dropped. */
  async close(): Promise<void> {
    await this.#source.close();
  }

  #cutShort(offset: number): BackupError {
    return invalidAt(offset, "a whole frame", `the end of the bytes at ${this.#source.offset}`);
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
