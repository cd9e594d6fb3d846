import { getHeapStatistics } from "node:v8";
import type { ChunkVersion, PackResult, Partition } from "@mon/store";
import type { BatchLog } from "../database/batch-log.ts";
import type { Database, Entry } from "../database/database.ts";
import { equalBytes, space } from "../database/key.ts";
import { unseal } from "../database/record.ts";
import { blockEnd } from "../host-blocks.ts";
import { freeOwn } from "../memory.ts";
import type { ChunkMaker } from "../threads/chunk-maker.ts";
import { decodeUnpacked, type Unpacked } from "../write/generation-records.ts";
import { noteKeyOf, parseChunkKey, partitionRange, rangeOfEnded } from "./chunk-key.ts";
import { type JoinedRecords, recordsOf, sizeOfRecords } from "./joined-records.ts";
import { joinOwn } from "./stored-block.ts";

/** What packing needs. */
export interface PackerDeps {
  readonly database: Database;
  readonly batches: BatchLog;
  readonly maker: ChunkMaker;
  readonly chunkVersion: () => ChunkVersion;
  readonly now: () => number;
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
  readonly signal: AbortSignal;
}

/** A partition, and the keys of the notes that its chunks have to be packed. */
interface UnpackedPartition extends Partition {
  readonly noteKeys: readonly Uint8Array[];
}

/** A packed block is packed again when so many fragments came late, or when the last of them is so old (R17). */
const lateFragments = 64;
const lateMs = 3_600_000;
/** A block of more than this stays in several chunks: packing it would take that much memory a few times over. */
const packBytesMax = Math.min(64 * 1024 * 1024, getHeapStatistics().heap_size_limit / 16);

/**
 * Merges the chunks of each closed block into one, a block at a time, so that flushing never waits long. The chunk and
 * the deletes of what it was made of are one synced batch (R13).
 */
export class Packer {
  readonly #deps: PackerDeps;

  constructor(deps: PackerDeps) {
    this.#deps = deps;
  }

  /** Packs blocks that ended at or before an instant. Ends early, without an error, when the signal aborts. */
  async pack(closedBeforeMs: number): Promise<PackResult> {
    const result = { blocks: 0, bytesBefore: 0, bytesAfter: 0 };
    for await (const partition of this.#unpacked(closedBeforeMs)) {
      if (this.#deps.signal.aborted) break;
      const packed = await this.#deps.exclusively(() => this.#packOne(partition));
      if (packed === undefined) continue;
      result.blocks++;
      result.bytesBefore += packed.bytesBefore;
      result.bytesAfter += packed.bytesAfter;
    }
    return result;
  }

  /** Partitions that have chunks to be packed, in order of key. */
  async *#unpacked(closedBeforeMs: number): AsyncGenerator<UnpackedPartition> {
    const range = rangeOfEnded(closedBeforeMs, space.unpacked);
    let last: (UnpackedPartition & { readonly noteKeys: Uint8Array[] }) | undefined;
    for await (const entries of this.#deps.database.scan(range, { onDamage: this.#deps.noteUnreadable })) {
      for (const [key] of entries) {
        const partition = parseChunkKey(key);
        if (partition === undefined) continue;
        const { hostId, blockStartMs } = partition;
        if (hostId === last?.hostId && blockStartMs === last.blockStartMs) {
          last.noteKeys.push(key);
          continue;
        }
        if (last !== undefined) yield last;
        last = { hostId, blockStartMs, noteKeys: [key] };
      }
    }
    if (last !== undefined) yield last;
  }

  /** @returns undefined when the block is better left as it is, or cannot be read */
  async #packOne({
    noteKeys,
    ...partition
  }: UnpackedPartition): Promise<{ bytesBefore: number; bytesAfter: number } | undefined> {
    const { batches, maker } = this.#deps;
    const entries = await this.#readable((onDamage) => this.#chunksOf(partition, onDamage));
    if (entries === "too large") {
      await batches.append((batch) => {
        for (const key of noteKeys) batch.delete(key);
      });
      return undefined;
    }
    // It was trimmed meanwhile.
    if (entries === undefined || entries.length === 0) return undefined;
    const records = joinOwn(entries);
    const keys = keysOf(records);
    const notes = await this.#readable((onDamage) => this.#notesOf(noteKeys, keys, onDamage));
    // It was packed by another call meanwhile.
    if (notes === undefined || notes.length === 0) return undefined;
    if (!this.#isDue(notes, keys)) return undefined;
    // It came packed from another store, and there is nothing else.
    if (keys.length === 1 && notes.every((note) => noteOf(note).fragments === 0)) {
      await batches.append((batch) => {
        for (const [key] of notes) batch.delete(key);
      });
      return undefined;
    }
    const bytesBefore = sizeOfRecords(records);
    const outcome = await maker.pack({ partition, records, version: this.#deps.chunkVersion() });
    if (outcome.kind === "damaged") {
      this.#deps.noteUnreadable(outcome.reason);
      return undefined;
    }
    const bytesAfter =
      outcome.kind === "packed" ? outcome.key.length + outcome.value.length : Number.POSITIVE_INFINITY;
    const isGain = outcome.kind === "packed" && (keys.length > 1 || bytesAfter < bytesBefore);
    await batches.append((batch) => {
      if (isGain) {
        batch.putSealed(outcome.key, outcome.value);
        batch.touch({ minMs: partition.blockStartMs, maxMs: blockEnd(partition.blockStartMs) });
        // Exactly what was read, but for what has just been written.
        for (const key of keys) if (!equalBytes(key, outcome.key)) batch.delete(key);
      }
      for (const [key] of notes) batch.delete(key);
    });
    if (outcome.kind === "packed") freeOwn(outcome.value);
    return isGain ? { bytesBefore, bytesAfter } : undefined;
  }

  async #chunksOf(partition: Partition, onDamage: (reason: string) => void): Promise<Entry[] | "too large"> {
    const range = partitionRange(partition, space.chunk);
    const found: Entry[] = [];
    let bytes = 0;
    for await (const entries of this.#deps.database.scan(range, { onDamage, page: "short" })) {
      for (const [, value] of entries) bytes += value.length;
      if (bytes > packBytesMax) return "too large";
      found.push(...entries);
    }
    return found;
  }

  /**
   * Notes as they are now: those that were listed, and those of chunks that came since. Fetched by key, as LevelDB's
   * binding keeps every iterator until the collector finds it, and frees those of thousands of blocks in one go.
   */
  async #notesOf(
    listed: readonly Uint8Array[],
    chunkKeys: readonly Uint8Array[],
    onDamage: (reason: string) => void,
  ): Promise<Entry[]> {
    const keys = new Map(listed.map((key) => [hex(key), key]));
    for (const chunk of chunkKeys) {
      const key = noteKeyOf(chunk);
      keys.set(hex(key), key);
    }
    return await this.#deps.database.entriesOf([...keys.values()], onDamage);
  }

  /** What is read; undefined when some of it cannot be, which is reported. */
  async #readable<T>(read: (onDamage: (reason: string) => void) => Promise<T>): Promise<T | undefined> {
    let damage: string | undefined;
    const found = await read((reason) => {
      damage = reason;
    });
    if (damage === undefined) return found;
    this.#deps.noteUnreadable(damage);
    return undefined;
  }

  #isDue(notes: readonly Entry[], keys: readonly Uint8Array[]): boolean {
    const noted = new Set(notes.map(([key]) => hex(key.subarray(1))));
    const isPacked = keys.some((key) => !noted.has(hex(key.subarray(1))));
    if (!isPacked) return true;
    let fragments = 0;
    let newestWallMs = Number.NEGATIVE_INFINITY;
    for (const note of notes.map(noteOf)) {
      fragments += note.fragments;
      newestWallMs = Math.max(newestWallMs, note.wallMs);
    }
    // Either way: one that is far ahead was made before the clock was set back.
    return fragments >= lateFragments || Math.abs(this.#deps.now() - newestWallMs) >= lateMs;
  }
}

/** The keys of records, copied: the memory of the records goes to another thread. */
function keysOf(records: JoinedRecords): Uint8Array[] {
  return [...recordsOf(records)].map(([key]) => key.slice());
}

function hex(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("hex");
}

/** What a note says; one that is damaged says the least, so that its chunk is packed. */
function noteOf([key, value]: Entry): Unpacked {
  const payload = unseal(key, value);
  return payload === undefined ? { fragments: lateFragments, wallMs: 0 } : decodeUnpacked(payload);
}
