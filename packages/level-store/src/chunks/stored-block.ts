import type { Partition, Series, TimeRange } from "@mon/store";
import type { Database, Entry, Snapshot } from "../database/database.ts";
import { space } from "../database/key.ts";
import type { FragmentList } from "../head/fragment-list.ts";
import { freeOwn } from "../memory.ts";
import type { BlockDecoder, DecodedRead, ReadStretch } from "./block-decoder.ts";
import { readBlock } from "./block-reader.ts";
import { partitionRange } from "./chunk-key.ts";
import { decodingCost } from "./decoding-cost.ts";
import { type JoinedRecords, joinRecords, recordsOf } from "./joined-records.ts";
import { storedChunk } from "./stored-chunk.ts";

/** What a host has of one block: records of its chunks, and its fragments in memory. */
export interface BlockParts {
  readonly records: JoinedRecords;
  readonly head: FragmentList;
}

/** How blocks of one read are read. */
export interface BlockReadsDeps {
  readonly decoder: BlockDecoder;
  readonly wants: (series: Series) => boolean;
  readonly maxSliceSamples: number;
  readonly signal?: AbortSignal | undefined;
}

/** All chunks of a partition as they are in LevelDB, in a snapshot or now. */
export async function recordsOfPartition(
  database: Database,
  partition: Partition,
  onDamage: (reason: string) => void,
  snapshot?: Snapshot,
): Promise<JoinedRecords> {
  return joinOwn(await entriesOfPartition(database, partition, onDamage, snapshot));
}

/** All chunks of a partition, in a snapshot or now. */
export async function entriesOfPartition(
  database: Database,
  partition: Partition,
  onDamage: (reason: string) => void,
  snapshot?: Snapshot,
): Promise<Entry[]> {
  const found: Entry[] = [];
  const options = { onDamage, page: "short", ...(snapshot !== undefined && { snapshot }) } as const;
  for await (const entries of database.scan(partitionRange(partition, space.chunk), options))
    found.push(...entries);
  return found;
}

/** Joins entries that have no other user, and frees their memory. */
export function joinOwn(entries: readonly Entry[]): JoinedRecords {
  const parts = entries.flat();
  const joined = joinRecords(parts);
  const kept = new Set<Uint8Array>(joined.apart.values());
  for (const part of parts) if (!kept.has(part)) freeOwn(part);
  return joined;
}

/** Decodes the blocks of one read, large ones in another thread, which is begun with the first of them. */
export class BlockReads {
  readonly #deps: BlockReadsDeps;
  #decoded: DecodedRead | undefined;

  constructor(deps: BlockReadsDeps) {
    this.#deps = deps;
  }

  /**
   * The stretches of a block within a range, as `readBlock` cuts them. What is large is sent at once, and decoded while
   * its reader does something else.
   *
   * @throws {StoreError} STORE_UNAVAILABLE, when the other thread cannot start, or dies
   */
  read(parts: BlockParts, range: TimeRange): Iterable<ReadStretch> | AsyncIterable<ReadStretch> {
    const head = parts.head.within(range.startMs, range.endMs);
    const { decoder, wants, maxSliceSamples, signal } = this.#deps;
    if (decodingCost(parts.records, [head]) <= decoder.inlineBytesMax)
      return this.#readHere({ ...parts, head }, range);
    this.#decoded ??= decoder.begin(wants, signal);
    return this.#decoded.decode({ records: parts.records, head: head.toPlaces(), range, maxSliceSamples });
  }

  *#readHere({ records, head }: BlockParts, range: TimeRange): Generator<ReadStretch, void, void> {
    let damage: string[] = [];
    const onDamage = (reason: string): void => {
      damage.push(reason);
    };
    const chunks = [...recordsOf(records)].flatMap(
      ([key, value]) => storedChunk(key, value, onDamage)?.chunk ?? [],
    );
    for (const stretch of readBlock({ chunks, head }, range, { ...this.#deps, onDamage })) {
      yield { ...stretch, damage };
      damage = [];
    }
  }

  /** Idempotent. */
  close(): void {
    this.#decoded?.close();
  }
}
