import { nextQueryTurn } from "@mon/base/internal";
import type { Deletion, SnapshotRequest, StoreSnapshot } from "@mon/store";
import type { Loss } from "../database/damage.ts";
import type { HeadPart } from "../head/head-index.ts";
import { HeldMemory } from "../query/held-memory.ts";
import { Search } from "../query/search.ts";
import type { SelectDeps } from "../query/select.ts";
import { damagedSegmentName, type Segment, type SegmentList } from "../segments/segment-list.ts";
import { type HeadCopy, HeadCopyBuilder } from "./head-copy.ts";

/** The `data` of a snapshot. Segment files never change, so it only names them. The samples in the head are copied. */
export interface SnapshotData {
  readonly list: Pick<SegmentList, "id" | "folder" | "cacheBytes">;
  readonly segments: readonly SegmentState[];
  readonly head: readonly HeadCopy[];
  readonly losses: readonly Loss[];
}

export interface SegmentState
  extends Pick<Segment, "info" | "trimmedMs" | "removed" | "isDamaged" | "isSalvaged"> {
  readonly deletions: readonly Deletion[];
}

/** Takes a snapshot of the segments and the head. It sees every write and every delete that has finished before the call. */
export async function takeSnapshot(
  deps: SelectDeps & { readonly segments: SegmentList },
  request: SnapshotRequest,
): Promise<StoreSnapshot> {
  const { range, memory } = request;
  const pinned = deps.segments.pin(range);
  using pinnedHead = deps.head.pin(range);
  const segments = pinned.segments.map(stateOf);
  const held = new HeldMemory(memory);
  const release = (damage: readonly string[]): void => {
    for (const reason of damage) deps.noteUnreadable(reason);
    const names = damage.map(damagedSegmentName);
    for (const segment of pinned.segments) segment.isDamaged ||= names.includes(segment.info.name);
    held.release();
    pinned[Symbol.dispose]();
  };
  try {
    const head = await copyHead(pinnedHead.parts, request, held.hold);
    const { id, folder, cacheBytes } = deps.segments;
    const data: SnapshotData = { list: { id, folder, cacheBytes }, segments, head, losses: deps.losses };
    const buffers = head.flatMap(({ series, runs }) => [
      series.buffer,
      runs.numbers.buffer,
      runs.layout.buffer,
    ]);
    return { data, buffers, release };
  } catch (error) {
    release([]);
    throw error;
  }
}

function stateOf({ info, trimmedMs, removed, isDamaged, isSalvaged, tombstones }: Segment): SegmentState {
  const deletions = tombstones.map(({ deletion }) => deletion);
  return { info, trimmedMs, removed: new Map(removed), isDamaged, isSalvaged, deletions };
}

async function copyHead(
  parts: readonly HeadPart[],
  { selectors, range, signal }: SnapshotRequest,
  hold: (bytes: number) => void,
): Promise<HeadCopy[]> {
  const copies: HeadCopy[] = [];
  let builder: HeadCopyBuilder | undefined;
  for (const matchers of selectors) {
    for (const host of await new Search({ matchers, range, ...(signal && { signal }) }).findInHead(parts)) {
      builder ??= new HeadCopyBuilder();
      builder.add(host, range);
      if (!builder.isFull) continue;
      copies.push(builder.finish(hold));
      builder = undefined;
      await nextQueryTurn(signal);
      signal?.throwIfAborted();
    }
  }
  return builder === undefined ? copies : [...copies, builder.finish(hold)];
}
