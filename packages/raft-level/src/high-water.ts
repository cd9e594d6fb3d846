import { randomBytes } from "node:crypto";
import { type FileHandle, open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { replaceFile } from "@mon/base/node";
import { RaftError } from "@mon/raft";
import { getInteger, putInteger, viewOf } from "./bytes.ts";
import { corrupt, isMissing } from "./failure.ts";

const fileName = "HIGHWATER";
const magic = 0x4d52_4857; // MRHW
const formatVersion = 1;

/** There are two slots in separate sectors. They are written alternately, so a torn write leaves one of them valid. */
const slotOffsets = [0, 512] as const;
const slotBytes = 28;
const fileBytes = 1024;

/** Length of the mark that ends each batch. */
const markBytes = 8;

/** Writes are delayed and coalesced for this long, because each one slows the next sync on the log's file system. */
const noteDelayMs = 1_000;

interface Slot {
  readonly sequence: number;
  readonly mark: Uint8Array;
}

/**
 * A file outside LevelDB that records the sequence number of the last batch known to be durable. Without it, a truncated
 * log would look complete. It also holds the mark that ends each batch of this directory. The mark is random, so that no
 * client can forge it inside an entry.
 *
 * The number is written within a second after its batch is durable, so it may lag but is never ahead. Only {@link sync}
 * syncs the file.
 */
export class HighWaterFile {
  /** The mark that ends each batch. Its bytes are never zero, nor one flipped bit away from zero. */
  readonly mark: Uint8Array;
  readonly #file: FileHandle;
  readonly #onFailure: (cause: unknown) => void;
  #sequence: number;
  #noted: number;
  #slot = 0;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  private constructor(file: FileHandle, { mark, sequence }: Slot, onFailure: (cause: unknown) => void) {
    this.#file = file;
    this.mark = mark;
    this.#sequence = sequence;
    this.#noted = sequence;
    this.#onFailure = onFailure;
  }

  /**
   * Opens the file of a directory, or creates and syncs it.
   *
   * @param mayBeNew - whether a missing file may be created, which is only safe if the directory has no log either
   * @param onFailure - called when a write fails
   * @throws {RaftError} RAFT_LOG_CORRUPT, RAFT_STORAGE_UNSUPPORTED, or an error of the file system
   */
  static async open(
    directory: string,
    mayBeNew: boolean,
    onFailure: (cause: unknown) => void,
  ): Promise<HighWaterFile> {
    const path = join(directory, fileName);
    const bytes = await readFile(path).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
    });
    let slot: Slot;
    if (bytes !== undefined) {
      slot = newestSlotOf(bytes, path);
    } else {
      if (!mayBeNew) throw corrupt(`${path}: the file is missing beside the log`);
      slot = await make(path);
    }
    const highWater = new HighWaterFile(await open(path, "r+"), slot, onFailure);
    // The invalid or older slot is written first.
    highWater.#slot = bytes === undefined || slotAt(bytes, 0, path)?.sequence === slot.sequence ? 1 : 0;
    return highWater;
  }

  /** The last batch that is known to be durable; 0 when there was none. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Schedules a write of the sequence number. Several calls within the delay result in one write. */
  note(sequence: number): void {
    this.#sequence = sequence;
    // The timer does not keep the process alive.
    this.#timer ??= setTimeout(() => {
      this.#write().catch(this.#onFailure);
    }, noteDelayMs).unref();
  }

  #write(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#writing = this.#writing.then(async () => {
      if (this.#noted === this.#sequence) return;
      const sequence = this.#sequence;
      const bytes = encodeSlot({ sequence, mark: this.mark });
      await this.#file.write(bytes, 0, bytes.length, slotOffsets[this.#slot]!);
      this.#slot = 1 - this.#slot;
      this.#noted = sequence;
    });
    return this.#writing;
  }

  /** Writes and syncs the last number. */
  async sync(): Promise<void> {
    await this.#write();
    await this.#file.datasync();
  }

  /** Closes the file, and cancels a scheduled write. */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    // The caller of the write has received the error.
    await this.#writing.catch(() => {});
    await this.#file.close();
  }
}

async function make(path: string): Promise<Slot> {
  // Two bits of each byte are set, so that no single flipped bit makes a zero.
  const slot = { sequence: 0, mark: randomBytes(markBytes).map((byte) => byte | 0x81) };
  const bytes = new Uint8Array(fileBytes);
  for (const at of slotOffsets) bytes.set(encodeSlot(slot), at);
  await replaceFile(path, bytes, { mode: 0o666 });
  return slot;
}

function encodeSlot({ sequence, mark }: Slot): Uint8Array {
  const bytes = new Uint8Array(slotBytes);
  const view = viewOf(bytes);
  view.setUint32(0, magic);
  view.setUint32(4, formatVersion);
  putInteger(view, 8, sequence);
  bytes.set(mark, 16);
  view.setUint32(24, crc32(bytes.subarray(0, 24)));
  return bytes;
}

function newestSlotOf(bytes: Uint8Array, path: string): Slot {
  const slots = slotOffsets.flatMap((_, i) => slotAt(bytes, i, path) ?? []);
  const newest = slots.sort((a, b) => b.sequence - a.sequence)[0];
  if (newest === undefined) throw corrupt(`${path}: the file is damaged`);
  return newest;
}

function slotAt(bytes: Uint8Array, slot: number, path: string): Slot | undefined {
  const at = slotOffsets[slot]!;
  if (bytes.length < at + slotBytes) return undefined;
  const view = viewOf(bytes.subarray(at, at + slotBytes));
  if (view.getUint32(0) !== magic || view.getUint32(24) !== crc32(bytes.subarray(at, at + 24)))
    return undefined;
  const version = view.getUint32(4);
  if (version > formatVersion) {
    const got = `expected format ${formatVersion} or older, got ${version}; a newer release wrote it`;
    throw new RaftError("RAFT_STORAGE_UNSUPPORTED", `${path}: ${got}`);
  }
  return { sequence: getInteger(view, 8), mark: bytes.slice(at + 16, at + 24) };
}
