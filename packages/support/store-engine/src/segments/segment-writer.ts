import { blockMs } from "@mon/store";
import type { Hash64 } from "@mon/store/internal";
import { ByteWriter, isHistogramPart } from "@mon/store/internal";
import type { NewBlob, WorkerBlobs } from "../blobs/blobs.ts";
import { PageHasher } from "../checksums/page-hasher.ts";
import { hashOfPart, SampleSum } from "../checksums/sample-sum.ts";
import { formatChecksums } from "../checksums/segment-checksums.ts";
import { defaults } from "../options.ts";
import {
  checksumOf,
  compressIndex,
  type DirectoryRecord,
  fileBlockBytesMin,
  type GroupRecord,
  type HostRecord,
  hourOf,
  hourRadix,
  type SegmentInfo,
  type Span,
  segmentVersion,
  summaryOf,
  type Window,
} from "./format.ts";
import { LabelIndexWriter } from "./label-index-writer.ts";
import { type Page, putEncoded, type TimeSet } from "./page.ts";
import type { SeriesPart } from "./series-parts.ts";
import { needsSummaries, SummaryWriter } from "./summary-writer.ts";
import { WrittenHosts } from "./written-hosts.ts";

/** An extent is closed when its pages have about this size, so that a short range of a dense series does not read all of it. */
const extentBytesMin = 4_096;
/**
 * A group is closed between two metrics from `min` extents on, and between two shapes from `max` extents or `groupBytesMax` on.
 */
const groupExtents = { min: 256, max: 4_096 } as const;
const groupBytesMax = 2 * 1024 * 1024;
/** A group is also closed when its keys have this length, because a search that needs one of them reads them all. */
const groupKeysLengthMax = 256 * 1024;
const writeBytesMin = 256 * 1024;

/** What to write. */
export interface NewSegment extends Window {
  readonly name: string;
  readonly level: number;
  /** As in `SegmentOutput`. */
  readonly unindexedShapesMax?: number | undefined;
  /** Ascending. Series refer to their targets by index. */
  readonly targetKeys: readonly string[];
}

/** Writes a segment file from front to back. Series must be added in ascending order of shape key and target. */
export class SegmentWriter implements Disposable {
  readonly #segment: NewSegment;
  readonly #blob: NewBlob;
  /** The bytes from position `#writtenBytes` on. */
  readonly #out = new ByteWriter();
  #writtenBytes = 0;
  #blockStart = 0;
  readonly #groups: GroupRecord[] = [];
  readonly #hosts: WrittenHosts;
  readonly #labelIndex = new LabelIndexWriter();
  readonly #summaries: SummaryWriter;
  readonly #hasher = new PageHasher();
  #shapeHash: Hash64 = { low: 0, high: 0 };
  #group = newGroup(0);

  constructor(blobs: WorkerBlobs, segment: NewSegment) {
    this.#segment = segment;
    this.#summaries = new SummaryWriter(segment.startHour * blockMs);
    this.#hosts = new WrittenHosts(segment.targetKeys, segment.hours);
    this.#blob = blobs.create(segment.name);
  }

  /** @param pages - at least one, ascending by block, and one for each block at most */
  addSeries(shape: SeriesPart, target: number, pages: readonly Page[]): void {
    if (shape.key !== this.#group.shapes.at(-1)) this.#beginShape(shape);
    const out = this.#out;
    const group = this.#group;
    const hosts = this.#hosts;
    const host = hosts.hostOf(target);
    const hasSummaries = needsSummaries(pages) && !isHistogramPart(shape);
    for (let next = 0; next < pages.length; ) {
      const start = out.length;
      const firstHour = this.#hourOf(pages[next]!.times);
      const { kind } = pages[next]!;
      let hour = firstHour;
      const end = this.#endOfExtent(host, pages, next);
      if (hasSummaries) this.#summaries.write(out, pages.slice(next, end), hosts.timelinesOf(host));
      for (; next < end; next++) {
        const page = pages[next]!;
        hour = this.#hourOf(page.times);
        out.varint(page.times.writtenAs! * hourRadix + hour);
        if (page.times.writtenAs === 0) page.times.write(out);
        putEncoded(out, page);
        const sum = new SampleSum(page.times.blockStartMs);
        sum.beginSeries(this.#shapeHash, hosts.hashOf(target));
        this.#hasher.add(sum, page);
        hosts.addSum(host, hour, sum);
      }
      group.extents.varint(target - group.lastTarget);
      group.extents.varint(kind);
      group.extents.byte(firstHour);
      group.extents.byte(hour);
      group.extents.varint(out.length - start);
      group.lastTarget = target;
      group.counts[group.counts.length - 1]!++;
      group.count++;
      this.#endExtent();
    }
  }

  /** Writes the rest. The caller syncs the blobs. @returns undefined when no series was added */
  finish(): SegmentInfo | undefined {
    this.#endGroup();
    if (this.#groups.length === 0) return undefined;
    const { name, level, startHour, hours, targetKeys } = this.#segment;
    const timesAt = this.#position;
    const hosts: HostRecord[] = [];
    const sums: number[] = [];
    for (let host = 0; host < this.#hosts.size; host++) {
      const record = this.#hosts.write(host, this.#out, sums);
      if (record !== undefined) hosts.push(record);
      this.#endExtent();
    }
    this.#endFileBlock();
    const labels =
      this.#labelIndex.shapeCount > (this.#segment.unindexedShapesMax ?? defaults.unindexedShapesMax)
        ? this.#labelIndex.finish((content) => this.#writeFileBlock(content))
        : undefined;
    const directory: DirectoryRecord = {
      version: segmentVersion,
      startHour,
      hours,
      level,
      targets: targetKeys,
      hosts,
      timesAt,
      groups: this.#groups,
      checksums: formatChecksums(sums),
      labels,
    };
    // Nothing can be found without the directory, so it is stored twice.
    const compressed = compressIndex(Buffer.from(JSON.stringify(directory)));
    const trailerAt = this.#position;
    for (let copy = 0; copy < 2; copy++) {
      this.#out.put(compressed);
      this.#out.word(compressed.length);
      this.#endFileBlock();
    }
    this.#write();
    this.#blob.finish();
    const bytes = this.#position;
    const { partitions } = this.#hosts;
    const summary = summaryOf(
      targetKeys.length,
      hosts.map(([, , minMs, maxMs]) => ({ minMs, maxMs })),
    );
    return {
      name,
      startHour,
      hours,
      level,
      partitions,
      bytes,
      trailerBytes: (bytes - trailerAt) / 2,
      summary,
      hasChecksums: true,
      isIndexed: true,
    };
  }

  /** Closes the file, and removes it unless it was finished. */
  [Symbol.dispose](): void {
    this.#blob[Symbol.dispose]();
  }

  get #position(): number {
    return this.#writtenBytes + this.#out.length;
  }

  #hourOf({ blockStartMs }: TimeSet): number {
    return hourOf(blockStartMs) - this.#segment.startHour;
  }

  /** Returns the index after the last page of the extent that starts at `first`, and numbers the time sets of these pages. */
  #endOfExtent(host: number, pages: readonly Page[], first: number): number {
    let next = first;
    for (let bytes = 0; pages[next]?.kind === pages[first]!.kind && bytes < extentBytesMin; next++) {
      const { times, start, end } = pages[next]!;
      times.writtenAs ??= this.#hosts.share(host, this.#hourOf(times), times);
      bytes += end - start + (times.writtenAs === 0 ? times.encoded.end - times.encoded.start : 0);
    }
    return next;
  }

  #beginShape(shape: SeriesPart): void {
    const { key, name } = shape;
    this.#shapeHash = hashOfPart(shape);
    const { count, names, dataAt, keysLength } = this.#group;
    const isFull = count >= (name === names.at(-1) ? groupExtents.max : groupExtents.min);
    if (isFull || this.#position - dataAt >= groupBytesMax || keysLength >= groupKeysLengthMax)
      this.#endGroup();
    const group = this.#group;
    if (name !== group.names.at(-1)) group.names.push(name);
    group.shapes.push(key);
    group.keysLength += key.length;
    group.counts.push(0);
    group.lastTarget = 0;
  }

  #endGroup(): void {
    const { dataAt, names, shapes, counts, count, extents } = this.#group;
    if (count === 0) return;
    this.#endFileBlock();
    const index = new ByteWriter();
    index.varint(dataAt);
    index.varint(counts.length);
    for (const ofShape of counts) index.varint(ofShape);
    index.put(extents.bytes.subarray(0, extents.length));
    const keysAt = index.length;
    index.put(Buffer.from(shapes.join("\n")));
    this.#labelIndex.addGroup(index.bytes.subarray(keysAt, index.length), shapes.length);
    this.#groups.push({
      ...this.#writeFileBlock(compressIndex(index.bytes.subarray(0, index.length))),
      names,
    });
    this.#group = newGroup(this.#position);
  }

  #writeFileBlock(content: Uint8Array): Span {
    const at = this.#position;
    this.#out.put(content);
    this.#endFileBlock();
    return { at, size: this.#position - at };
  }

  /** Closes the file block if it is full. `ExtentLayout` applies the same rule to find the file blocks again. */
  #endExtent(): void {
    if (this.#out.length - this.#blockStart >= fileBlockBytesMin) this.#endFileBlock();
  }

  #endFileBlock(): void {
    const out = this.#out;
    if (out.length === this.#blockStart) return;
    out.word(
      checksumOf(out.bytes.subarray(this.#blockStart, out.length), this.#writtenBytes + this.#blockStart),
    );
    if (out.length >= writeBytesMin) this.#write();
    this.#blockStart = out.length;
  }

  #write(): void {
    const out = this.#out;
    this.#blob.write(out.bytes.subarray(0, out.length));
    this.#writtenBytes += out.length;
    out.clear();
  }
}

/** The index of the group that is being written. */
interface OpenGroup {
  readonly dataAt: number;
  readonly names: string[];
  readonly shapes: string[];
  /** The number of extents of each shape. */
  readonly counts: number[];
  readonly extents: ByteWriter;
  count: number;
  keysLength: number;
  lastTarget: number;
}

function newGroup(dataAt: number): OpenGroup {
  return {
    dataAt,
    names: [],
    shapes: [],
    counts: [],
    extents: new ByteWriter(),
    count: 0,
    keysLength: 0,
    lastTarget: 0,
  };
}
