import type { Deletion } from "@mon/store";
import type { ExpiryData, SnapshotRequest, StoreSnapshot } from "@mon/store/internal";
import { HeldMemory } from "@mon/store/internal";
import type { BlobAddress } from "../blobs/blobs.ts";
import type { Loss } from "../database/damage.ts";
import type { Head } from "../head/head.ts";
import { Search } from "../query/search.ts";
import type { SelectDeps } from "../query/select.ts";
import { damagedSegmentName, type Segment, type SegmentList } from "../segments/segment-list.ts";
import { HeadCopier } from "./head-copier.ts";
import type { HeadCopy } from "./head-copy.ts";

/** The `data` of a snapshot. Segment files never change, so it only names them. The samples in the head are copied. */
export interface SnapshotData {
  readonly list: Pick<SegmentList, "id" | "cacheBytes"> & { readonly blobs: BlobAddress };
  readonly segments: readonly SegmentState[];
  readonly head: HeadCopy;
  readonly losses: readonly Loss[];
  readonly expiry: ExpiryData | undefined;
}

export interface SegmentState
  extends Pick<Segment, "info" | "trimmedMs" | "removed" | "damage" | "isSalvaged" | "expired"> {
  readonly deletions: readonly Deletion[];
}

/** Takes a snapshot of the segments and the head. It sees every write and every delete that has finished before the call. */
export async function takeSnapshot(
  deps: Omit<SelectDeps, "head"> & { readonly segments: SegmentList; readonly head: Head },
  request: SnapshotRequest,
): Promise<StoreSnapshot> {
  const { selectors, range, hostIds, instanceShard, memory, signal } = request;
  const pinned = deps.segments.pin(range);
  using pinnedHead = deps.head.pin(range);
  const segments = pinned.segments.map(stateOf);
  const held = new HeldMemory(memory);
  const release = (damage: readonly string[]): void => {
    for (const segment of pinned.segments)
      segment.damage ??= damage.find((reason) => damagedSegmentName(reason) === segment.info.name);
    held.release();
    pinned[Symbol.dispose]();
  };
  try {
    const copier = new HeadCopier(range, held.hold);
    const scope = { range, instanceShard, ...(hostIds && { hostIds }), ...(signal && { signal }) };
    for (const matchers of selectors)
      await new Search({ ...scope, matchers }).visitHead(pinnedHead.parts, copier.add, { numbers: copier });
    const head = copier.finish();
    const { id, blobs, cacheBytes } = deps.segments;
    const expiry = pinned.segments.find((segment) => segment.expiry)?.expiry?.data;
    const data: SnapshotData = {
      list: { id, blobs: blobs.address, cacheBytes },
      segments,
      head,
      losses: deps.losses,
      expiry,
    };
    const buffers = head.batches.flatMap(({ series, runs }) => [
      series.buffer,
      runs.numbers.buffer,
      runs.layout.buffer,
    ]);
    buffers.push(head.targets.bytes.buffer, head.targets.starts.buffer);
    return { data, buffers, release };
  } catch (error) {
    release([]);
    throw error;
  }
}

function stateOf({
  info,
  trimmedMs,
  removed,
  damage,
  isSalvaged,
  tombstones,
  expired,
}: Segment): SegmentState {
  const deletions = tombstones.map(({ deletion }) => deletion);
  return { info, trimmedMs, removed: new Map(removed), damage, isSalvaged, deletions, expired };
}
