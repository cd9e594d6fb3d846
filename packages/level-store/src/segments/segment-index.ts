/** The decoded directory of a segment and the indexes of its groups. */
import { blockMs, StoreError } from "@mon/store";
import { ByteReader } from "@mon/store/internal";
import { HostBlocks } from "../host-blocks.ts";
import { ExtentLayout } from "./extent-layout.ts";
import { type DirectoryRecord, type GroupRecord, segmentVersion, type Window } from "./format.ts";
import { LabelIndex } from "./label-index.ts";
import { type BlockTimes, type Encoded, TimeSet } from "./page.ts";
import type { ShapeList } from "./shape-list.ts";
import { type TargetHost, TargetList, targetsOf } from "./target-list.ts";

/** A host in a segment. */
export interface SegmentHost extends TargetHost {
  /** The index of its time sets in {@link Directory.times}. */
  readonly index: number;
  /** It has one bit for each hour of the window in which the host has samples. */
  readonly hours: number;
  /** The start of the host's block in the first hour of the window. */
  readonly firstBlockMs: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** The approximate memory of a decoded host, group or metric name. */
const partBytes = 250;

/** What a query needs of a directory to resolve the targets of extents, and to read their timestamps. */
export interface TargetDirectory {
  readonly targets: Pick<TargetList<SegmentHost>, "at" | "hostOf" | "length">;
  readonly times: ExtentLayout;
}

export class Directory implements TargetDirectory, Window {
  readonly startHour: number;
  readonly hours: number;
  readonly level: number;
  readonly targets: TargetList<SegmentHost>;
  readonly hosts: Map<string, SegmentHost> = new Map();
  readonly times: ExtentLayout;
  readonly groups: readonly GroupRecord[];
  /** Maps a metric name to the indexes in `groups` that have series of it. */
  readonly groupsOfName: Map<string, number[]> = new Map();
  readonly labels: LabelIndex | undefined;
  readonly memoryBytes: number;
  /** Maps a label name and a value to the indexes in `targets` that have it. A label is indexed when a query first matches on it. */
  readonly #targetsOfLabel = new Map<string, Map<string | undefined, number[]>>();

  /** @throws {StoreError} STORE_VERSION_UNKNOWN */
  constructor(json: Buffer) {
    const record: DirectoryRecord = JSON.parse(json.toString());
    if (record.version !== segmentVersion) {
      const remedy = "a newer version of mon wrote it: open it with that version";
      throw new StoreError("STORE_VERSION_UNKNOWN", `a segment has format ${record.version}; ${remedy}`);
    }
    this.startHour = record.startHour;
    this.hours = record.hours;
    this.level = record.level;
    this.groups = record.groups;
    this.labels = record.labels && new LabelIndex(record.labels);
    const windowMs = record.startHour * blockMs;
    for (const [index, [hostId, hours, minMs, maxMs]] of record.hosts.entries()) {
      const firstBlockMs = new HostBlocks(hostId).startOf(windowMs + blockMs - 1);
      this.hosts.set(hostId, {
        hostId,
        index,
        hours,
        firstBlockMs,
        minMs,
        maxMs,
        firstTarget: 0,
        endTarget: 0,
      });
    }
    this.targets = new TargetList(record.targets, this.hosts);
    this.times = new ExtentLayout(
      record.timesAt,
      Uint32Array.from(record.hosts, (host) => host[4]),
    );
    for (const [index, { names }] of record.groups.entries()) {
      for (const name of names) {
        const groups = this.groupsOfName.get(name);
        if (groups === undefined) this.groupsOfName.set(name, [index]);
        else groups.push(index);
      }
    }
    this.memoryBytes =
      this.targets.memoryBytes +
      (this.labels?.memoryBytes ?? 0) +
      partBytes * (this.hosts.size + this.groups.length + this.groupsOfName.size);
  }

  /** Returns the indexes of the targets whose label has a value. */
  targetsWith(label: string, value: string): readonly number[] {
    let byValue = this.#targetsOfLabel.get(label);
    if (byValue === undefined) {
      const labelOf = (index: number): string | undefined =>
        this.targets.at(index).labels.find(({ name }) => name === label)?.value;
      byValue = Map.groupBy([...this.hosts.values()].flatMap(targetsOf), labelOf);
      this.#targetsOfLabel.set(label, byValue);
    }
    return byValue.get(value) ?? [];
  }
}

/** Reads a host's time sets. @param hours - one bit for each hour that is wanted. @returns them by hour of the window */
export function readTimes(
  host: SegmentHost,
  { memory, start, end }: Encoded,
  hours: number,
): (BlockTimes | undefined)[] {
  const reader = new ByteReader(memory.bytes, start, end);
  const blocks: (BlockTimes | undefined)[] = [];
  for (let hour = 0; hours >>> hour !== 0; hour++) {
    const blockStartMs = host.firstBlockMs + hour * blockMs;
    const count = (host.hours >>> hour) & 1 ? reader.count() : 0;
    if (((hours >>> hour) & 1) === 0) {
      for (let i = 0; i < count; i++) TimeSet.skip(reader);
      blocks.push(undefined);
      continue;
    }
    // The first `push` would reserve 17 elements, and most blocks have one or two sets.
    const sets = new Array<TimeSet>(count);
    for (let i = 0; i < count; i++) sets[i] = TimeSet.read(reader, memory, blockStartMs);
    blocks.push({ blockStartMs, sets });
  }
  return blocks;
}

/** The approximate memory of a group with its empty arrays, and of the span of a file block. */
const groupBytes = 2_000;
const spanBytes = 50;

/** Decodes the keys of a group's shapes, which are one on each line. @throws {RangeError} if their number is not `count` */
export type ShapesReader<Shapes> = (keys: Uint8Array, count: number) => Shapes;

/** Leaves the keys of shapes as strings, for a reader that needs few of their labels. */
export function readKeys(bytes: Uint8Array, count: number): string[] {
  const keys = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString().split("\n");
  if (keys.length !== count) throw new RangeError(`expected the keys of ${count} shapes, got ${keys.length}`);
  return keys;
}

type GroupFields<Shapes> = Omit<Group<Shapes>, "shapeCount" | "pick" | "firstExtentFrom">;

/** The index of consecutive series: their shapes, and for each shape its extents in order of target. */
export class Group<Shapes = ShapeList> {
  readonly shapes: Shapes;
  readonly shapeCount: number;
  /** For each shape, the index of its first extent. One more entry has the number of extents. */
  readonly firstExtents: Uint32Array;
  /** These three are indexed by extent. `hours` has one bit for each hour from the extent's first to its last page. */
  readonly targets: Uint32Array;
  readonly kinds: Uint32Array;
  readonly hours: Int32Array;
  readonly layout: ExtentLayout;
  readonly indexBytesPerExtent: number;
  /** The approximate memory without the shapes. */
  readonly memoryBytes: number;

  private constructor(fields: GroupFields<Shapes>) {
    this.shapes = fields.shapes;
    this.shapeCount = fields.firstExtents.length - 1;
    this.firstExtents = fields.firstExtents;
    this.targets = fields.targets;
    this.kinds = fields.kinds;
    this.hours = fields.hours;
    this.layout = fields.layout;
    this.indexBytesPerExtent = fields.indexBytesPerExtent;
    this.memoryBytes = fields.memoryBytes;
  }

  /** @param storedBytes - the size of the index in the file */
  static decode<Shapes>(index: Buffer, storedBytes: number, readShapes: ShapesReader<Shapes>): Group<Shapes> {
    // The Buffer is wrapped, because passing both Buffers and Uint8Arrays would make ByteReader polymorphic and slower
    // everywhere.
    const reader = new ByteReader(new Uint8Array(index.buffer, index.byteOffset, index.length));
    const dataAt = reader.varint();
    const shapeCount = reader.count();
    const firstExtents = new Uint32Array(shapeCount + 1);
    let count = 0;
    for (let shape = 1; shape <= shapeCount; shape++) {
      count += reader.count();
      firstExtents[shape] = count;
    }
    if (count > reader.remaining)
      throw new RangeError(`${count} extents do not fit into ${reader.remaining} bytes`);
    const targets = new Uint32Array(count);
    const kinds = new Uint32Array(count);
    const hours = new Int32Array(count);
    const lengths = new Uint32Array(count);
    for (let shape = 0, extent = 0; shape < shapeCount; shape++) {
      for (let target = 0; extent < firstExtents[shape + 1]!; extent++) {
        target += reader.varint();
        targets[extent] = target;
        kinds[extent] = reader.varint();
        const first = reader.byte();
        hours[extent] = (2 << reader.byte()) - (1 << first);
        lengths[extent] = reader.varint();
      }
    }
    const shapes = readShapes(reader.take(reader.remaining), shapeCount);
    const layout = new ExtentLayout(dataAt, lengths);
    const indexBytesPerExtent = storedBytes / Math.max(count, 1);
    const memoryBytes =
      groupBytes + firstExtents.byteLength + 22 * count + spanBytes * layout.fileBlocks.length;
    return new Group({
      shapes,
      firstExtents,
      targets,
      kinds,
      hours,
      layout,
      indexBytesPerExtent,
      memoryBytes,
    });
  }

  /** Returns a group with the same shapes, and only the extents of some targets. @param targets - ascending */
  pick(targets: readonly number[]): Group<Shapes> {
    const firstExtents = new Uint32Array(this.shapeCount + 1);
    const extents: number[] = [];
    for (let shape = 0; shape < this.shapeCount; shape++) {
      for (const target of targets) {
        const end = this.firstExtentFrom(shape, target + 1);
        for (let extent = this.firstExtentFrom(shape, target); extent < end; extent++) extents.push(extent);
      }
      firstExtents[shape + 1] = extents.length;
    }
    return new Group({
      shapes: this.shapes,
      firstExtents,
      targets: Uint32Array.from(extents, (extent) => this.targets[extent]!),
      kinds: Uint32Array.from(extents, (extent) => this.kinds[extent]!),
      hours: Int32Array.from(extents, (extent) => this.hours[extent]!),
      layout: this.layout.pick(extents),
      indexBytesPerExtent: this.indexBytesPerExtent,
      memoryBytes: groupBytes + firstExtents.byteLength + (30 + spanBytes) * extents.length,
    });
  }

  /** Returns the index of a shape's first extent whose target is not below `target`, or the index after its last extent. */
  firstExtentFrom(shape: number, target: number): number {
    let low = this.firstExtents[shape]!;
    for (let high = this.firstExtents[shape + 1]!; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.targets[middle]! < target) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
