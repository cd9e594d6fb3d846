import type { TimeRange } from "@mon/store";
import type { InstantRange } from "../journal/sequence-record.ts";

/** The chunks that one batch wrote. */
export interface ChunkKeys extends Readonly<InstantRange> {
  /** Their keys, each after a byte with its length. */
  readonly bytes: Uint8Array;
  readonly count: number;
}

/** Chunks are listed until they are this much older than the newest: a look-back of five minutes, and a window as long. */
const spanMs = 600_000;
/** What a batch takes beside its keys, about. */
const batchOverheadBytes = 256;

/**
 * Lists the chunks with the newest samples. Each flush adds a chunk to each host's open block, and keys do not say when a
 * chunk ends: without this list, a query over the last minutes would read the whole hour of every host.
 */
export class RecentChunks {
  readonly #bytesMax: number;
  readonly #batches: ChunkKeys[] = [];
  #bytes = 0;
  /** No chunk that is not listed has a later sample. */
  #unlistedMaxMs: number;

  /** @param storedMaxMs - no chunk that is stored now has a later sample */
  constructor(storedMaxMs: number, bytesMax: number) {
    this.#unlistedMaxMs = storedMaxMs;
    this.#bytesMax = bytesMax;
  }

  /** To be called before the chunks are written, so that no snapshot has a chunk that is not listed. */
  add(keys: readonly Uint8Array[], { minMs, maxMs }: Readonly<InstantRange>): void {
    if (keys.length === 0 || maxMs <= this.#unlistedMaxMs) return;
    const bytes = new Uint8Array(keys.reduce((sum, key) => sum + 1 + key.length, 0));
    let at = 0;
    for (const key of keys) {
      bytes[at] = key.length;
      bytes.set(key, at + 1);
      at += 1 + key.length;
    }
    this.#batches.push({ bytes, count: keys.length, minMs, maxMs });
    this.#bytes += bytes.length + batchOverheadBytes;
    while (this.#bytes > this.#bytesMax || this.#batches[0]!.maxMs < maxMs - spanMs) {
      const oldest = this.#batches.shift()!;
      this.#bytes -= oldest.bytes.length + batchOverheadBytes;
      this.#unlistedMaxMs = Math.max(this.#unlistedMaxMs, oldest.maxMs);
      if (this.#batches.length === 0) return;
    }
  }

  /**
   * All chunks that may have samples in a range; some may have been packed or removed since.
   *
   * @returns undefined when the range begins before the list does
   */
  within({ startMs, endMs }: TimeRange): ChunkKeys[] | undefined {
    if (!(startMs > this.#unlistedMaxMs)) return undefined;
    return this.#batches.filter(({ minMs, maxMs }) => minMs <= endMs && maxMs >= startMs);
  }
}

/** The keys of a batch: views. */
export function* keysOf({ bytes }: ChunkKeys): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 1 + bytes[at]!) yield bytes.subarray(at + 1, at + 1 + bytes[at]!);
}
