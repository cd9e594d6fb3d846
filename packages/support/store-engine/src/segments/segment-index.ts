/** The decoded directory of a segment and the indexes of its groups. */
import { blockMs, StoreError } from "@mon/store";
import { ByteReader } from "@mon/store/internal";
import { ExtentLayout } from "./extent-layout.ts";
import { type DirectoryRecord, type GroupRecord, segmentVersion, type Window } from "./format.ts";
import { type HostHours, HostList } from "./host-list.ts";
import { LabelIndex } from "./label-index.ts";
import { type BlockTimes, type Encoded, TimeSet } from "./page.ts";
import type { ShapeList } from "./shape-list.ts";
import { TargetList } from "./target-list.ts";

/** The approximate memory of a decoded group or metric name. */
const partBytes = 250;

/** What a query needs of a directory to resolve the targets of extents, and to read their timestamps. */
export interface TargetDirectory {
  readonly targets: Pick<TargetList, "at" | "numberIn" | "length">;
  readonly hosts: Pick<HostList, "ofTarget">;
  readonly times: ExtentLayout;
}

/** A segment may have hundreds of thousands of hosts, so their part of the JSON is read into arrays, and never becomes objects. */
export class Directory implements TargetDirectory, Window {
  readonly startHour: number;
  readonly hours: number;
  readonly level: number;
  readonly targets: TargetList;
  readonly hosts: HostList;
  readonly times: ExtentLayout;
  readonly groups: readonly GroupRecord[];
  /** Maps a metric name to the indexes in `groups` that have series of it. */
  readonly groupsOfName: Map<string, number[]> = new Map();
  readonly labels: LabelIndex | undefined;
  readonly memoryBytes: number;

  /**
   * @param json - is overwritten
   * @throws {StoreError} STORE_VERSION_UNKNOWN
   */
  constructor(json: Buffer) {
    const { record, targetsAt, hosts } = splitDirectory(json);
    this.startHour = record.startHour;
    this.hours = record.hours;
    this.level = record.level;
    this.groups = record.groups;
    this.labels = record.labels && new LabelIndex(record.labels);
    this.targets = new TargetList(new Uint8Array(json.buffer, json.byteOffset, json.length), targetsAt);
    this.hosts = new HostList(hosts, this.targets, record.startHour * blockMs);
    this.times = new ExtentLayout(record.timesAt, this.hosts.timesBytes);
    for (const [index, { names }] of record.groups.entries()) {
      for (const name of names) {
        const groups = this.groupsOfName.get(name);
        if (groups === undefined) this.groupsOfName.set(name, [index]);
        else groups.push(index);
      }
    }
    this.memoryBytes =
      this.targets.memoryBytes +
      this.hosts.memoryBytes +
      this.times.fileBlockIndexes.byteLength +
      this.times.offsets.byteLength +
      (this.labels?.memoryBytes ?? 0) +
      partBytes * (this.groups.length + this.groupsOfName.size);
  }
}

/** The parts of a directory's JSON. */
interface SplitDirectory {
  readonly record: Omit<DirectoryRecord, "targets" | "hosts">;
  /** The offset of the first target. */
  readonly targetsAt: number;
  /** The elements of `hosts`. */
  readonly hosts: Uint8Array;
}

/**
 * Parses all of a directory but its targets and hosts, which every release writes next to each other. A string cannot contain the
 * texts that mark them, because its quotes are escaped.
 *
 * @throws {StoreError} STORE_VERSION_UNKNOWN
 */
export function splitDirectory(json: Buffer): SplitDirectory {
  const marks = ['"targets":[', '],"hosts":[', '],"timesAt":'] as const;
  const targets = json.indexOf(marks[0]);
  const hosts = json.indexOf(marks[1], targets);
  const end = json.indexOf(marks[2], hosts);
  const isSplit = targets >= 0 && hosts >= 0 && end >= 0;
  const record: SplitDirectory["record"] = JSON.parse(
    isSplit ? json.toString(undefined, 0, targets) + json.toString(undefined, end + 2) : json.toString(),
  );
  if (record.version !== segmentVersion) {
    const remedy = "a newer version of mon wrote it: open it with that version";
    throw new StoreError("STORE_VERSION_UNKNOWN", `a segment has format ${record.version}; ${remedy}`);
  }
  if (!isSplit) throw new RangeError("a directory lacks its targets or hosts");
  const hostsAt = hosts + marks[1].length;
  return {
    record,
    targetsAt: targets + marks[0].length,
    hosts: new Uint8Array(json.buffer, json.byteOffset + hostsAt, end - hostsAt),
  };
}

/** Reads a host's time sets. @param hours - one bit for each hour that is wanted. @returns them by hour of the window */
export function readTimes(
  host: HostHours,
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
