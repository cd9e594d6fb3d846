import type { TimeRange } from "@mon/store";
import type { Span } from "../segments/format.ts";
import type { Segment } from "../segments/segment-list.ts";
import { hoursIn } from "../segments/visibility.ts";
import type { FoundHost } from "./findings.ts";
import type { FoundExtent, HostInSegment } from "./found-extents.ts";
import { mayEndAfter } from "./histogram-order.ts";
import type { FoundSeries } from "./search.ts";

/** Some series of a host that are to be read. */
export interface WantedHost {
  readonly host: FoundHost;
  /** It is called once. */
  readonly series: () => readonly FoundSeries[];
  /**
   * The extents of all these series. If they are given, the series are listed only when they are decoded, so that their objects are
   * short-lived.
   */
  readonly extents?: readonly FoundExtent[];
}

interface BatchPart extends Omit<WantedHost, "extents"> {
  /** False if the next batch continues the host. */
  readonly isLast: boolean;
}

/** A batch ends when it has reached one of these sizes. */
export const batchMax: Readonly<Record<"bytes" | "extents" | "hosts", number>> = {
  hosts: 512,
  bytes: 4 * 1024 * 1024,
  extents: 32_768,
};
const headHostsMax = 64;
/** Each batch opens all its files. A batch with many of them may therefore have this much for each, up to a share of the file block cache. */
const longRangeMax = { bytesPerSegment: 256 * 1024, cacheShare: 1 / 4 } as const;

/** Series whose file blocks are loaded together, with few reads. */
export class ReadBatch {
  readonly parts: BatchPart[] = [];
  /** The file blocks that have the pages and the time sets, by segment and file block id. */
  readonly spans: Map<Segment, Map<number, Span>> = new Map();
  #bytes = 0;
  #bytesMax: number = batchMax.bytes;
  #extents = 0;

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax || this.#extents >= batchMax.extents || !this.#hasRoomForHost;
  }

  /** The objects of a batch's hosts should die young. Without a file to read, a larger batch gains nothing. */
  get #hasRoomForHost(): boolean {
    return this.parts.length < (this.spans.size === 0 ? headHostsMax : batchMax.hosts);
  }

  hasRoomFor(extents: readonly FoundExtent[]): boolean {
    return (
      this.#hasRoomForHost &&
      this.#extents + extents.length < batchMax.extents &&
      this.#bytes + bytesOf(extents) < this.#bytesMax
    );
  }

  addExtents(extents: readonly FoundExtent[], range: TimeRange): void {
    this.#bytes += bytesOf(extents);
    this.#extents += Math.max(1, extents.length);
    let last: HostInSegment | undefined;
    let spans: Map<number, Span> | undefined;
    for (let i = 0; i < extents.length; i++) {
      const { place, hours, fileBlockId, fileBlock } = extents[i]!;
      if ((hours & hoursToRead(place, range)) === 0) continue;
      if (spans === undefined || place !== last) {
        spans = this.spans.get(place.segment) ?? this.#addSegment(place.segment);
        spans.set(place.fileBlockId, place.fileBlock);
        last = place;
      }
      spans.set(fileBlockId, fileBlock);
    }
  }

  #addSegment(segment: Segment): Map<number, Span> {
    const spans = new Map<number, Span>();
    const wantedBytes = longRangeMax.bytesPerSegment * this.spans.set(segment, spans).size;
    this.#bytesMax = Math.max(
      batchMax.bytes,
      Math.min(wantedBytes, longRangeMax.cacheShare * segment.file.fileBlockCacheBytes),
    );
    return spans;
  }
}

export function* batchesOf(hosts: Iterable<WantedHost>, range: TimeRange): Generator<ReadBatch> {
  let batch = new ReadBatch();
  for (const { host, series, extents } of hosts) {
    if (extents !== undefined && batch.hasRoomFor(extents)) {
      batch.addExtents(extents, range);
      batch.parts.push({ host, series, isLast: true });
      continue;
    }
    let listed: FoundSeries[] = [];
    const all = series();
    for (let i = 0; i < all.length; i++) {
      const one = all[i]!;
      listed.push(one);
      batch.addExtents(one.extents, range);
      if (!batch.isFull || !mayEndAfter(all, i)) continue;
      batch.parts.push(partOf(host, listed, false));
      yield batch;
      batch = new ReadBatch();
      listed = [];
    }
    batch.parts.push(partOf(host, listed, true));
  }
  yield batch;
}

/** Returns one bit for each hour that is to be read. `range` may be a part of the range that was searched. */
export function hoursToRead(place: HostInSegment, range: TimeRange): number {
  return place.range === range ? place.hours : place.hours & hoursIn(place.host, range);
}

function partOf(host: FoundHost, series: readonly FoundSeries[], isLast: boolean): BatchPart {
  return { host, series: () => series, isLast };
}

function bytesOf(extents: readonly FoundExtent[]): number {
  let bytes = 0;
  for (let i = 0; i < extents.length; i++) bytes += extents[i]!.length;
  return bytes;
}
