import type { SequentialMap } from "@mon/base/internal";
import { nextBackgroundTurn } from "@mon/base/node";
import { Chunk, type Partition, StoreError } from "@mon/store";
import type { Catalogue, Piece } from "@mon/store/internal";
import type { ChunkFilter } from "../chunks/chunk-filter.ts";
import { chunkKey, noteKeyOf } from "../chunks/chunk-key.ts";
import { encodeUnpacked } from "../chunks/chunk-records.ts";
import type { BatchLog } from "../database/batch-log.ts";
import type { Database } from "../database/database.ts";
import { space } from "../database/key.ts";
import { sealed } from "../database/record.ts";
import type { Head } from "../head/head.ts";
import { assertHostId, blockEnd } from "../host-blocks.ts";
import type { HostCache } from "../hosts/host-cache.ts";
import { noteLastValues } from "../hosts/host-record.ts";
import { type HostWriterDeps, writeHosts } from "../hosts/host-writer.ts";
import { pieceMax } from "../query/host-segments.ts";
import { hostOf, type WriterHost } from "../write/writer-host.ts";
import { isOnlyInSegments } from "./partition-chunks.ts";

/** A larger host has many chunks, and decoding one costs less than a pass over all its series. */
const largeHostSeries = 4 * pieceMax.series;
const noSeries: ReadonlySet<number> = new Set();

export interface ChunkImportDeps extends HostWriterDeps {
  readonly hosts: SequentialMap<WriterHost>;
  readonly cache: HostCache;
  readonly database: Database;
  readonly head: Head;
  readonly chunkFilter: ChunkFilter;
  readonly batches: BatchLog;
  readonly now: () => number;
}

/**
 * Stores the chunks of another store unchanged, and resolves when they are durable. It decodes only the series whose last value
 * may be in them. Each chunk gets a note that it is not packed, unless it is already packed and is alone in its
 * block.
 *
 * @returns when they are durable
 * @throws {StoreError} STORE_CHUNK_INVALID, and then stores none of them
 */
export async function importChunks(
  deps: ChunkImportDeps,
  partition: Partition,
  pieces: readonly Piece[],
): Promise<void> {
  const { hostId, blockStartMs } = partition;
  assertHostId(hostId);
  // The decoded series of a large host take much memory, so only those of one chunk are kept at a time.
  const ranges = pieces.map((piece) => {
    const { startMs, endMs } = chunkOf(piece, partition);
    return { minMs: startMs, maxMs: endMs };
  });
  let hasChanges = false;
  for (const [index, { bytes }] of pieces.entries()) {
    if (index > 0) await nextBackgroundTurn();
    await deps.cache.use(hostId, () => {
      hostOf(deps.hosts, hostId).change(deps.now());
      hasChanges = observe(deps, hostId, Chunk.parse(bytes)) || hasChanges;
    });
  }
  // The series are saved first. After a crash, a series without samples is harmless, but samples without a series are never
  // found.
  if (hasChanges) await writeHosts(deps, [hostId]);
  const isFinal =
    pieces.length === 1 && pieces[0]!.kind === "packed" && (await isOnlyInSegments(deps, partition));
  const wallMs = deps.now();
  deps.chunkFilter.add(partition);
  await deps.batches.append((batch) => {
    for (const { kind, idHigh, idLow, bytes } of pieces) {
      const key = chunkKey({ hostId, blockStartMs, idHigh, idLow }, space.chunk);
      batch.putSealed(key, sealed(key, bytes));
      if (!isFinal)
        batch.put(noteKeyOf(key), encodeUnpacked({ fragments: kind === "packed" ? 0 : 1, wallMs }));
    }
    for (const range of ranges) batch.touch(range);
  });
  // A conversion that began during the write may have missed these chunks.
  deps.chunkFilter.add(partition);
}

function chunkOf({ bytes }: Piece, { hostId, blockStartMs }: Partition): Chunk {
  const chunk = Chunk.parse(bytes);
  if (chunk.startMs >= blockStartMs && chunk.endMs <= blockEnd(blockStartMs)) return chunk;
  throw new StoreError(
    "STORE_CHUNK_INVALID",
    `the chunk from ${chunk.startMs} to ${chunk.endMs} is not in the block of ${hostId} at ${blockStartMs}`,
  );
}

/** Records a chunk's series and last values. @returns whether there is anything new */
function observe(
  { catalogue, hosts }: { readonly catalogue: Catalogue; readonly hosts: SequentialMap<WriterHost> },
  hostId: string,
  chunk: Chunk,
): boolean {
  const host = catalogue.ensureHost(hostId);
  const { firstSeenMs } = host;
  /** Series whose last value is after the chunk; undefined when that holds for all known series. */
  const later = host.series.size > largeHostSeries ? noSeries : host.seenSince(chunk.endMs + 1);
  let hasChanges = false;
  for (const [index, series] of chunk.series.entries()) {
    const isKnown = host.series.has(series);
    if (!isKnown || (later !== undefined && !later.has(catalogue.table.find(series)))) {
      noteLastValues(catalogue, host, chunk.column(index));
      hasChanges = true;
    }
    // A series that has just entered the dictionary is saved with the last values, and needs no record of its own.
    if (!catalogue.addSeries(host, series)) continue;
    hostOf(hosts, hostId).addUnrecorded([series]);
    hasChanges = true;
  }
  host.firstSeenMs = Math.min(firstSeenMs, chunk.startMs);
  return hasChanges;
}
