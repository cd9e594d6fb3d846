import { nextQueryTurn } from "@mon/base/node";
import type { ColumnSlice, ReadRequest } from "@mon/store";
import { describeLoss, type Loss, touches } from "../database/damage.ts";
import type { Database, Snapshot } from "../database/database.ts";
import type { FragmentList } from "../head/fragment-list.ts";
import type { Head } from "../head/head.ts";
import { blockEnd, HostBlocks } from "../host-blocks.ts";
import { HostSegments } from "../query/host-segments.ts";
import type { SelectDeps } from "../query/select.ts";
import type { Segment } from "../segments/segment-list.ts";
import { readBlock } from "./block-reader.ts";
import { BlockWalk } from "./block-walk.ts";
import { recordsOfPartition } from "./stored-block.ts";

export interface ReadDeps {
  readonly database: Database;
  readonly head: Head;
  readonly segments: SelectDeps["segments"];
  readonly losses: readonly Loss[];
  readonly maxSliceSamples: number;
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
}

/** The chunks, the fragments in memory and the segments of one moment. */
export interface HostView {
  readonly snapshot: Snapshot;
  readonly head: FragmentList;
  readonly segments: readonly Segment[];
}

/** The maximum number of messages in a slice's `missing`. One more message counts the rest. */
const missingLimit = 20;

/**
 * Reads the columns of one host as of one moment. It yields a slice for each block that has data, and several when a block has
 * more samples than a slice may. What cannot be read is named in the slice where it would have been.
 */
export async function* readColumns(deps: ReadDeps, request: ReadRequest): AsyncGenerator<ColumnSlice> {
  // All three are taken synchronously. Samples leave one place only after they have reached the next, so none is missed.
  await using snapshot = deps.database.snapshot();
  using pinned = deps.segments.pin(request);
  const { list, release } = deps.head.fragmentsOf(request.hostId, request.startMs, request.endMs);
  try {
    yield* readView(deps, { snapshot, head: list, segments: pinned.segments }, request);
  } finally {
    release();
  }
}

/** Reads as {@link readColumns} does, from a view that the caller holds. */
export async function* readView(
  deps: ReadDeps,
  { snapshot, head, segments }: HostView,
  { hostId, startMs, endMs, wants = () => true, signal }: ReadRequest,
): AsyncGenerator<ColumnSlice> {
  const { database, maxSliceSamples } = deps;
  const stored = await HostSegments.find(segments, hostId, { startMs, endMs }, wants);
  const knownMs = Float64Array.from([...head.timestampsMs, ...stored.blockStartsMs]).sort();
  const walk = new BlockWalk({ database, snapshot, blocks: new HostBlocks(hostId), knownMs }, startMs, endMs);
  const slicer = new Slicer(deps, walk.startMs);
  const onDamage = (reason: string): void => slicer.miss(reason);
  const breathe = (): Promise<void> => nextQueryTurn(signal);
  for (const reason of stored.missing) onDamage(reason);
  for (let blockStartMs = walk.first(); blockStartMs !== undefined; ) {
    signal?.throwIfAborted();
    const range = {
      startMs: Math.max(blockStartMs, walk.startMs),
      endMs: Math.min(blockEnd(blockStartMs), walk.endMs),
    };
    const source = {
      records: await recordsOfPartition(database, { hostId, blockStartMs }, onDamage, snapshot),
      head: head.within(range.startMs, range.endMs),
      stored: stored.blockStartsMs.includes(blockStartMs) ? stored : undefined,
    };
    for await (const slice of readBlock(source, range, { wants, breathe, maxSliceSamples, onDamage })) {
      signal?.throwIfAborted();
      if (slice.columns.length > 0 || slice.endMs === range.endMs) yield* slicer.sliceTo(slice.endMs, slice);
    }
    const isEmpty = source.records.ends.length + source.head.length === 0 && source.stored === undefined;
    const next = await walk.after(blockStartMs, isEmpty);
    if (next.unreadable !== undefined) onDamage(next.unreadable);
    const skippedEndMs = Math.min((next.blockStartMs ?? Number.POSITIVE_INFINITY) - 1, walk.endMs);
    if (skippedEndMs > range.endMs) yield* slicer.sliceTo(skippedEndMs, { columns: [], conflicts: 0 });
    blockStartMs = next.blockStartMs;
  }
}

/** Makes consecutive slices, and names in each what is missing from it. */
class Slicer {
  readonly #deps: Pick<ReadDeps, "losses" | "noteUnreadable">;
  #startMs: number;
  #missing: string[] = [];

  constructor(deps: Pick<ReadDeps, "losses" | "noteUnreadable">, startMs: number) {
    this.#deps = deps;
    this.#startMs = startMs;
  }

  miss(reason: string): void {
    this.#missing.push(reason);
    this.#deps.noteUnreadable(reason);
  }

  /** Yields the slice that ends at a timestamp, unless it has neither samples nor anything missing. */
  *sliceTo(
    endMs: number,
    { columns, conflicts }: Pick<ColumnSlice, "columns" | "conflicts">,
  ): Generator<ColumnSlice> {
    const missing = this.#missing;
    const startMs = this.#startMs;
    for (const loss of this.#deps.losses) if (touches(loss, startMs, endMs)) missing.push(describeLoss(loss));
    this.#missing = [];
    this.#startMs = endMs + 1;
    if (columns.length > 0 || missing.length > 0) {
      yield { startMs, endMs, columns, conflicts, missing: bounded(missing) };
    }
  }
}

function bounded(missing: readonly string[]): readonly string[] {
  if (missing.length <= missingLimit) return missing;
  return [...missing.slice(0, missingLimit), `and ${missing.length - missingLimit} more`];
}
