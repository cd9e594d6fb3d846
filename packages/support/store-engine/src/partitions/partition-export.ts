import { setImmediate as nextTurn } from "node:timers/promises";
import { nextBackgroundTurn } from "@mon/base/node";
import { blockStart, type Fragment, fragmentId, type Partition, type TimeRange } from "@mon/store";
import { fragmentsOfColumns, murmur3, type Piece, type PieceName } from "@mon/store/internal";
import { readBlock } from "../chunks/block-reader.ts";
import type { ChunkFilter } from "../chunks/chunk-filter.ts";
import type { JoinedRecords } from "../chunks/joined-records.ts";
import { joinOwn, recordsOfPartition } from "../chunks/stored-block.ts";
import type { Database } from "../database/database.ts";
import { FragmentList, nowhere } from "../head/fragment-list.ts";
import type { Head } from "../head/head.ts";
import { blockEnd } from "../host-blocks.ts";
import { HostSegments } from "../query/host-segments.ts";
import { hasPartition, type Segment, type SegmentList } from "../segments/segment-list.ts";
import type { PartitionCache } from "./partition-cache.ts";
import { chunksOfPartition, isOnlyInSegments } from "./partition-chunks.ts";

export interface ExportDeps {
  readonly database: Database;
  readonly head: Head;
  readonly chunkFilter: ChunkFilter;
  readonly segments: SegmentList;
  readonly partitionCache: PartitionCache;
  readonly maxSliceSamples: number;
  /** Called with a message about data that cannot be read. */
  readonly onDamage: (reason: string) => void;
}

/**
 * Yields a partition as fragments in time order: the distinct fragments in the head as they were written, and one new fragment
 * for each timestamp in chunks and segments.
 */
export async function* exportPartition(deps: ExportDeps, partition: Partition): AsyncGenerator<Fragment> {
  using view = viewOf(deps, partition);
  await using snapshot = deps.database.snapshot();
  const records = await recordsOfPartition(deps.database, partition, deps.onDamage, snapshot);
  const stored = await partitionInSegments(view.segments, partition);
  for (const reason of stored.missing) deps.onDamage(reason);
  yield* inOrder(
    writtenFragments(partition.hostId, view.fragments),
    exportRecords(deps, partition, records, stored),
  );
}

/**
 * Yields a partition as pieces: the segments' samples as new chunks, the stored chunks unchanged, and the head's fragments.
 *
 * @param among - the segments are not read unless one of these may name a chunk
 */
export async function* exportPieces(
  deps: ExportDeps,
  partition: Partition,
  among?: readonly PieceName[],
): AsyncGenerator<Piece> {
  await nextBackgroundTurn();
  using view = viewOf(deps, partition);
  await using snapshot = deps.chunkFilter.mayHave(partition) ? deps.database.snapshot() : undefined;
  const chunks =
    snapshot === undefined ? [] : await chunksOfPartition(deps.database, partition, snapshot, deps.onDamage);
  const given = new Set<string>();
  if (among === undefined || mayNameChunk(partition, among)) {
    for await (const piece of piecesInSegments(deps, view.segments, partition)) {
      given.add(fragmentId(piece));
      yield piece;
    }
  }
  // While a chunk is converted, or after it was received twice, a segment gives the same piece.
  for (const { piece } of chunks) if (piece !== undefined && !given.has(fragmentId(piece))) yield piece;
  const large = chunks.flatMap(({ entry, piece }) => (piece === undefined ? [entry] : []));
  const made = large.length === 0 ? [] : exportRecords(deps, partition, joinOwn(large));
  for await (const { hostId: _, ...named } of inOrder(
    writtenFragments(partition.hostId, view.fragments),
    made,
  ))
    yield { kind: "fragment", ...named };
}

/** Whether any of some names has the timestamp that all chunks of a partition have. */
export function mayNameChunk({ blockStartMs }: Partition, names: readonly PieceName[]): boolean {
  return names.some(({ timestampMs }) => timestampMs === blockStartMs);
}

/** The pieces that some pinned segments have of a partition. Unless they are sorted, their ids may differ between brokers. */
export async function* piecesInSegments(
  { partitionCache, onDamage }: Pick<ExportDeps, "partitionCache" | "onDamage">,
  segments: readonly Segment[],
  partition: Partition,
  { isSorted = true }: { readonly isSorted?: boolean } = {},
): AsyncGenerator<Piece> {
  const cached = await partitionCache.pieces(segments, partition, isSorted);
  if (cached !== undefined) {
    yield* cached;
    return;
  }
  const stored = await partitionInSegments(segments, partition);
  // If all blocks are cached, nothing else yields while a caller decodes one partition after another.
  if (stored.blockStartsMs.length > 0) await nextTurn();
  yield* stored.pieces(rangeOfBlock(partition));
  for (const reason of stored.missing) onDamage(reason);
}

/** Returns the checksum of R26 if it is known without folding: when a single segment has all of the partition. */
export async function storedChecksum(
  deps: Pick<ExportDeps, "database" | "head" | "chunkFilter" | "segments" | "partitionCache">,
  partition: Partition,
  breathe: () => Promise<void>,
): Promise<string | undefined> {
  // Samples only move towards the segments, so these are looked at last.
  if (!(await isOnlyInSegments(deps, partition))) return undefined;
  using pinned = deps.segments.pin(rangeOfBlock(partition));
  return await deps.partitionCache.checksum(pinned.segments, partition, breathe);
}

/** Finds a partition in segments. One that is lost as a whole is left out: reads name that loss, and no copy can have its samples. */
async function partitionInSegments(
  segments: readonly Segment[],
  partition: Partition,
): Promise<HostSegments> {
  const readable: Segment[] = [];
  for (const segment of segments) if (await hasPartition(segment, partition)) readable.push(segment);
  return await HostSegments.find(readable, partition.hostId, rangeOfBlock(partition));
}

export function rangeOfBlock({ blockStartMs }: Partition): TimeRange {
  return { startMs: blockStartMs, endMs: blockEnd(blockStartMs) };
}

/** Converts the samples in chunks and segments to one new fragment for each timestamp, in time order. */
export async function* exportRecords(
  { maxSliceSamples, onDamage }: Pick<ExportDeps, "maxSliceSamples" | "onDamage">,
  partition: Partition,
  records: JoinedRecords,
  stored?: HostSegments,
): AsyncGenerator<Fragment> {
  const options = { wants: () => true, breathe: nextTurn, maxSliceSamples, onDamage };
  const slices = readBlock({ records, head: noFragments, stored }, rangeOfBlock(partition), options);
  for await (const { columns } of slices) yield* fragmentsOfColumns(partition.hostId, columns);
}

/** The head and the segments of a partition. Samples move, so a snapshot of LevelDB has to be taken in the same turn. */
interface PartitionView extends Disposable {
  readonly fragments: FragmentList;
  readonly segments: readonly Segment[];
}

function viewOf({ head, segments }: ExportDeps, partition: Partition): PartitionView {
  const { hostId, blockStartMs } = partition;
  const pinned = segments.pin(rangeOfBlock(partition));
  const { list, release } = head.fragmentsOf(hostId, blockStartMs, blockEnd(blockStartMs));
  return {
    fragments: list,
    // A partition that does not start at a block of its host has no samples.
    segments: blockStart(hostId, blockStartMs) === blockStartMs ? pinned.segments : [],
    [Symbol.dispose]: () => {
      pinned[Symbol.dispose]();
      release();
    },
  };
}

const noFragments = new FragmentList(nowhere);

/** The export yields to the event loop after this many bytes of fragments, which take milliseconds to build. */
export const turnBytes: number = 128 * 1024;

/** Merges both sequences by time, with pauses. At equal timestamps, the fragments in `made` come first. */
async function* inOrder(
  written: Iterator<Fragment>,
  made: AsyncIterable<Fragment> | Iterable<Fragment>,
): AsyncGenerator<Fragment> {
  let bytes = 0;
  for await (const fragment of merged(written, made)) {
    bytes += fragment.bytes.length;
    yield fragment;
    if (bytes < turnBytes) continue;
    bytes = 0;
    await nextTurn();
  }
}

async function* merged(
  written: Iterator<Fragment>,
  made: AsyncIterable<Fragment> | Iterable<Fragment>,
): AsyncGenerator<Fragment> {
  let next = written.next();
  for await (const fragment of made) {
    for (; next.done !== true && next.value.timestampMs < fragment.timestampMs; next = written.next())
      yield next.value;
    yield fragment;
  }
  for (; next.done !== true; next = written.next()) yield next.value;
}

/** Yields copies of the distinct fragments in a list. */
function* writtenFragments(hostId: string, fragments: FragmentList): Generator<Fragment> {
  const seen = new Set<string>();
  let instantMs = Number.NaN;
  for (const [index, timestampMs] of fragments.timestampsMs.entries()) {
    if (timestampMs !== instantMs) seen.clear();
    instantMs = timestampMs;
    const bytes = fragments.bytesAt(index).slice();
    const { high, low } = murmur3(bytes);
    const id = `${high}/${low}`;
    if (seen.has(id)) continue;
    seen.add(id);
    yield { hostId, timestampMs, idHigh: high, idLow: low, bytes };
  }
}
