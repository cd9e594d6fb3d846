import { randomInt } from "node:crypto";
import { StoreError } from "@mon/store";
import {
  type BlobAddress,
  type BlobParts,
  BlobServer,
  type Blobs,
  fileOfRanges,
  type ReadableFile,
} from "@mon/store-engine/internal";
import { type BinaryCommand, textOf } from "./binary-commands.ts";
import { manifestTag } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** With its header, a string of exactly 256 KiB would take the allocator's next size, 320 KiB. */
const partBytes = 256 * 1024 - 64;
/** A name begins with the time, so that names sort by age. Random digits follow, so that none is used again after a failover. */
const nameDigits = { time: 13, random: 12 } as const;
/** The number of parts that one exchange deletes. */
const deletedPartsMax = 64;

/** Keeps each blob in strings of one slot. A part is registered before it is written, so that no crash leaves an unknown key. */
export class RedisBlobs implements Blobs, BlobParts {
  readonly partBytes: number = partBytes;
  readonly #access: StoreAccess;
  readonly #now: () => number;
  readonly #server: BlobServer = new BlobServer(this);
  /** The registered sizes, by name. */
  readonly #sizes = new Map<string, number>();

  constructor(access: StoreAccess, now: () => number) {
    this.#access = access;
    this.#now = now;
  }

  get address(): BlobAddress {
    return this.#server.address;
  }

  get bytes(): number {
    return [...this.#sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  async open(name: string): Promise<ReadableFile> {
    return fileOfRanges((position, length) => this.read(name, position, length));
  }

  async read(name: string, position: number, length: number): Promise<Uint8Array> {
    const { commands, keys } = this.#access;
    const ranges: BinaryCommand[] = [];
    const lengths: number[] = [];
    for (let at = position; at < position + length; at += lengths.at(-1)!) {
      const start = at % partBytes;
      lengths.push(Math.min(partBytes - start, position + length - at));
      ranges.push([
        "GETRANGE",
        keys.blobPart(name, Math.floor(at / partBytes)),
        start,
        start + lengths.at(-1)! - 1,
      ]);
    }
    const pieces = (await commands.read(name, ...ranges)) as readonly Uint8Array[];
    const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
    let filled = 0;
    for (const [i, piece] of pieces.entries()) {
      bytes.set(piece, filled);
      filled += piece.length;
      if (piece.length < lengths[i]!) return bytes.slice(0, filled);
    }
    return bytes;
  }

  async write(name: string, position: number, part: Uint8Array): Promise<void> {
    const { commands, manifest, keys } = this.#access;
    this.#sizes.set(name, position + part.length);
    await manifest.change("HSET", keys.blobs, name, position + part.length);
    const index = position / partBytes;
    // Each part confirms the one before it, which a failover may have lost.
    const [, kept] = await commands.send(
      name,
      ["SET", keys.blobPart(name, index), part],
      ["EXISTS", keys.blobPart(name, Math.max(0, index - 1))],
    );
    if (kept !== 1)
      throw new StoreError("STORE_UNAVAILABLE", `${name}: the server has lost a part of the new segment`);
  }

  async list(): Promise<readonly string[]> {
    const [reply] = await this.#access.commands.read(manifestTag, ["HGETALL", this.#access.keys.blobs]);
    const fields = (reply as readonly Uint8Array[]).map(textOf);
    this.#sizes.clear();
    for (let i = 0; i < fields.length; i += 2) this.#sizes.set(fields[i]!, Number(fields[i + 1]));
    return [...this.#sizes.keys()];
  }

  async stat(name: string): Promise<{ bytes: number; modifiedMs: number }> {
    const bytes = this.#sizes.get(name);
    if (bytes === undefined) throw new StoreError("STORE_CORRUPT", `${name}: the segment is missing`);
    return { bytes, modifiedMs: Number(name.slice(0, nameDigits.time)) };
  }

  jobName(): string {
    const time = String(Math.max(0, Math.floor(this.#now()))).padStart(nameDigits.time, "0");
    return time + String(randomInt(10 ** nameDigits.random)).padStart(nameDigits.random, "0");
  }

  async prepare(): Promise<void> {}

  async remove(name: string): Promise<void> {
    const { commands, manifest, keys } = this.#access;
    const parts = Math.ceil((this.#sizes.get(name) ?? 0) / partBytes);
    for (let first = 0; first < parts; first += deletedPartsMax) {
      const length = Math.min(deletedPartsMax, parts - first);
      await commands.send(name, ...Array.from({ length }, (_, i) => ["DEL", keys.blobPart(name, first + i)]));
    }
    await manifest.change("HDEL", keys.blobs, name);
    this.#sizes.delete(name);
  }

  /** A merge does not wait for room. On a full server it fails, and is repeated later. */
  async freeBytes(): Promise<number> {
    return Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.#server.close();
  }
}
