import { randomInt } from "node:crypto";
import { StoreError } from "@mon/store";
import {
  type BlobAddress,
  type BlobParts,
  type BlobRange,
  BlobServer,
  type Blobs,
  fileOfRanges,
  type ReadableFile,
} from "@mon/store-engine/internal";
import { type BinaryCommand, textOf } from "./binary-commands.ts";
import { manifestTag, placeOfBlob } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** With its header, a string of exactly 256 KiB would take the allocator's next size, 320 KiB. */
export const partBytes: number = 256 * 1024 - 64;
/** A name begins with the time, so that names sort by age. Random digits follow, so that none is used again after a failover. */
const nameDigits = { time: 13, random: 12 } as const;
/** The number of names that are tried to find one on a suitable primary. */
const placementsMax = 64;
/** The number of parts that one exchange deletes. */
const deletedPartsMax = 64;

/** What a store decides about its blobs. */
export interface BlobPolicy {
  /** Returns when a new blob expires, or infinity. */
  expiryOfBlob(name: string): number;
  /** Whether the primary of a hash tag can take a new blob. */
  hasRoom(place: string): boolean;
  /** Returns the memory that a merge may take. */
  freeBytes(): number;
  /** Returns how long a replica may have been silent, if the caller's query may use replicas. */
  replicaSilenceMs(): number | undefined;
}

/** Keeps each blob in strings of one slot. A part is registered before it is written, so that no crash leaves an unknown key. */
export class RedisBlobs implements Blobs, BlobParts {
  readonly partBytes: number = partBytes;
  /** Each blob is in one slot, so large ones would fill the primaries unevenly. */
  readonly bytesMax: number = 256 * 1024 * 1024;
  readonly #access: StoreAccess;
  readonly #now: () => number;
  readonly #policy: BlobPolicy | undefined;
  readonly #server: BlobServer = new BlobServer(this);
  /** The registered sizes, by name. */
  readonly #sizes = new Map<string, number>();

  constructor(access: StoreAccess, now: () => number, policy?: BlobPolicy) {
    this.#policy = policy;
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
    const silentMsMax = this.#policy?.replicaSilenceMs();
    return fileOfRanges((ranges) => this.read(name, ranges, silentMsMax));
  }

  /** @param silentMsMax - allows a replica. A blob never changes, so one that has all the bytes has the right ones, however far it lags. */
  async read(name: string, ranges: readonly BlobRange[], silentMsMax?: number): Promise<Uint8Array[]> {
    const { commands, keys } = this.#access;
    const pieces = ranges.map(piecesOf);
    const reads = pieces
      .flat()
      .map(
        ({ part, start, length }): BinaryCommand => [
          "GETRANGE",
          keys.blobPart(name, part),
          start,
          start + length - 1,
        ],
      );
    const copied =
      silentMsMax === undefined
        ? undefined
        : await commands.readReplica(placeOfBlob(name), silentMsMax, ...reads);
    const isWhole = (found: readonly unknown[] | undefined): boolean =>
      pieces.flat().every(({ length }, i) => (found?.[i] as Uint8Array | undefined)?.length === length);
    const found = isWhole(copied) ? copied! : await commands.readKnown(placeOfBlob(name), reads, isWhole);
    const replies = [...(found as readonly Uint8Array[])];
    return pieces.map((ofRange) => joined(ofRange, replies.splice(0, ofRange.length)));
  }

  async write(name: string, position: number, part: Uint8Array): Promise<void> {
    const { commands, manifest, keys } = this.#access;
    this.#sizes.set(name, position + part.length);
    await manifest.change("HSET", keys.blobs, name, position + part.length);
    const index = position / partBytes;
    const expiresAtMs = this.#policy?.expiryOfBlob(name) ?? Number.POSITIVE_INFINITY;
    // Each part confirms the one before it, which a failover may have lost.
    const [, kept] = await commands.send(
      placeOfBlob(name),
      [
        "SET",
        keys.blobPart(name, index),
        part,
        ...(Number.isFinite(expiresAtMs) ? ["PXAT", expiresAtMs] : []),
      ],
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

  /** Whether all parts of a blob exist. */
  async isWhole(name: string, bytes: number): Promise<boolean> {
    const { commands, keys } = this.#access;
    const length = Math.ceil(bytes / partBytes);
    const checks = Array.from({ length }, (_, i) => ["EXISTS", keys.blobPart(name, i)]);
    const hasAll = (found: readonly unknown[]): boolean => !found.includes(0);
    return hasAll(await commands.readKnown(placeOfBlob(name), checks, hasAll));
  }

  async stat(name: string): Promise<{ bytes: number; modifiedMs: number }> {
    const bytes = this.#sizes.get(name);
    if (bytes === undefined) throw new StoreError("STORE_CORRUPT", `${name}: the segment is missing`);
    return { bytes, modifiedMs: Number(name.slice(0, nameDigits.time)) };
  }

  /** Avoids the primaries that are down or full. */
  jobName(): string {
    const time = String(Math.max(0, Math.floor(this.#now()))).padStart(nameDigits.time, "0");
    for (let attempt = 1; ; attempt++) {
      const name = time + String(randomInt(10 ** nameDigits.random)).padStart(nameDigits.random, "0");
      if (attempt === placementsMax) return name;
      if (this.isReachable(name) && (this.#policy?.hasRoom(placeOfBlob(name)) ?? true)) return name;
    }
  }

  isReachable(name: string): boolean {
    return this.#access.commands.isReachable(placeOfBlob(name));
  }

  async prepare(): Promise<void> {}

  async remove(name: string): Promise<void> {
    const { commands, manifest, keys } = this.#access;
    const parts = Math.ceil((this.#sizes.get(name) ?? 0) / partBytes);
    for (let first = 0; first < parts; first += deletedPartsMax) {
      const length = Math.min(deletedPartsMax, parts - first);
      await commands.send(
        placeOfBlob(name),
        ...Array.from({ length }, (_, i) => ["UNLINK", keys.blobPart(name, first + i)]),
      );
    }
    await manifest.change("HDEL", keys.blobs, name);
    this.#sizes.delete(name);
  }

  async freeBytes(): Promise<number> {
    return this.#policy?.freeBytes() ?? Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.#server.close();
  }
}

/** The bytes of a range that are in one part. */
interface Piece {
  readonly part: number;
  readonly start: number;
  readonly length: number;
}

function piecesOf({ position, length }: BlobRange): Piece[] {
  const pieces: Piece[] = [];
  for (let at = position; at < position + length; at += pieces.at(-1)!.length) {
    const start = at % partBytes;
    pieces.push({
      part: Math.floor(at / partBytes),
      start,
      length: Math.min(partBytes - start, position + length - at),
    });
  }
  return pieces;
}

/** Copies the replies for some pieces, up to the first that is incomplete. */
function joined(pieces: readonly Piece[], replies: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(
    Buffer.allocUnsafeSlow(pieces.reduce((sum, { length }) => sum + length, 0)).buffer,
  );
  let filled = 0;
  for (const [i, reply] of replies.entries()) {
    bytes.set(reply, filled);
    filled += reply.length;
    if (reply.length < pieces[i]!.length) return bytes.slice(0, filled);
  }
  return bytes;
}
