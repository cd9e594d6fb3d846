import { crc32 } from "node:zlib";
import { StoreError } from "@mon/store";
import type { BlobReader, Blobs, ReadableFile } from "../blobs/blobs.ts";
import { SegmentChecksums } from "../checksums/segment-checksums.ts";
import { viewOf } from "../database/key.ts";
import { freeOwn } from "../memory.ts";
import { DirectoryExcerpt, excerptMax, fewTargetsOf } from "./directory-excerpt.ts";
import type { ExtentLayout } from "./extent-layout.ts";
import { FifoCache } from "./fifo-cache.ts";
import {
  checksumBytes,
  checksumOf,
  decompressIndex,
  type SegmentInfo,
  type Span,
  segmentDamage,
  summaryOf,
} from "./format.ts";
import { HostSlice } from "./host-slice.ts";
import { KeyParser } from "./key-parser.ts";
import { LabelBlock } from "./label-index.ts";
import { type Encoded, memoryOf } from "./page.ts";
import {
  Directory,
  Group,
  readKeys,
  type ShapesReader,
  splitDirectory,
  type TargetDirectory,
} from "./segment-index.ts";
import { ShapeList } from "./shape-list.ts";

/** The caches that the segments of a store share. They are separate, so that a large read does not evict the indexes. */
export interface SegmentCaches {
  readonly fileBlocks: FifoCache;
  readonly indexes: FifoCache;
  readonly excerpts: FifoCache;
  /** Returns the parser whose labels the cached groups share. It is replaced when it is full, and is freed with its last group. */
  keyParser(): KeyParser;
}

export function createCaches(fileBlockBytes: number, indexBytes: number): SegmentCaches {
  const excerptBytes = indexBytes / 8;
  const parserBytes = indexBytes / 4;
  let last: WeakRef<KeyParser> | undefined;
  return {
    fileBlocks: new FifoCache(fileBlockBytes),
    indexes: new FifoCache(indexBytes - excerptBytes - parserBytes),
    excerpts: new FifoCache(excerptBytes),
    keyParser() {
      const known = last?.deref();
      if (known !== undefined && known.memoryBytes < parserBytes) return known;
      const parser = new KeyParser();
      last = new WeakRef(parser);
      return parser;
    },
  };
}

/** File blocks, with their checksums, by their position in the file. Those of one read share their memory. One that is damaged is absent. */
export type FileBlocks = ReadonlyMap<number, Encoded>;

/** Two spans are read together when the gap between them is at most this long, up to a size. */
const gapBytesMax = 8_192;
const readBytesMax = 512 * 1024;
/** Node's thread pool has four threads, and the journal's syncs need one of them. */
const readsAtOnce = 2;
/** One query fills at most this share of the file block cache. Otherwise a large one would evict its own file blocks before it is repeated. */
const scanShareMax = 0.75;
/** The caches drop a segment that nothing has read for this long. They would otherwise stay full of hosts that have left. */
const idleMsMax = 120_000;
/** A directory with fewer targets is so small that excerpts would save little. */
const excerptedTargetsMin = 512;
/** The approximate memory of a cache entry without a value. */
const entryBytes = 250;
/** The directory is followed by its length and a checksum. */
const footerBytes = 4 + checksumBytes;

const noShapes = new ShapeList(new KeyParser(), new Uint32Array(0), new Uint32Array(1));

/** Reads a segment. The file is open only during a read, so the number of segments is not limited by descriptors. */
export class SegmentFile {
  readonly info: SegmentInfo;
  readonly #blobs: BlobReader;
  readonly #caches: SegmentCaches;
  readonly #fileBlocks = new Map<number, Encoded>();
  readonly #groups = new Map<number, Group>();
  readonly #labelBlocks = new Map<number, LabelBlock>();
  /** The results of {@link groupsOf}, by position and targets. */
  readonly #pickedGroups = new Map<string, Group>();
  /**
   * By metric names; undefined for those that too many targets have. Using one does not count as a read, so the rest of the file's
   * cached data is still evicted when idle.
   */
  readonly #excerpts = new Map<string, DirectoryExcerpt | undefined>();
  /** By the index of their first host. They are in the cache of the file blocks, so that loading a directory does not evict them. */
  readonly #slices = new Map<number, HostSlice>();
  #directory: Promise<Directory> | undefined;
  #checksums: Promise<SegmentChecksums> | undefined;
  /** The last directory that was loaded. While a query still holds it after its eviction, others must not load a second copy. */
  #loaded: WeakRef<Directory> | undefined;
  /** The hashes of the metric names, once the directory has been loaded. They stay when it is evicted. */
  #nameHashes: Uint32Array | undefined;
  /** The time of the first call of {@link evictIfIdle} since the last read. */
  #idleSinceMs: number | undefined;

  constructor(blobs: BlobReader, info: SegmentInfo, caches: SegmentCaches) {
    this.info = info;
    this.#blobs = blobs;
    this.#caches = caches;
  }

  /** Describes a file that the list of segments lacks, from its footer. @throws {StoreError} STORE_CORRUPT */
  static async describe(blobs: Blobs, name: string): Promise<SegmentInfo> {
    const { bytes } = await blobs.stat(name);
    await using file = await blobs.open(name);
    if (file === undefined) throw unreadableFile(name);
    const footer = await readAt(file, Math.max(0, bytes - footerBytes), footerBytes);
    const trailerBytes =
      footer.length < footerBytes ? bytes : viewOf(footer).getUint32(0, true) + footerBytes;
    if (2 * trailerBytes > bytes) throw segmentDamage(name, "the file has no footer");
    const sizes = { name, bytes, trailerBytes, startHour: 0, hours: 0, level: 0, partitions: 0 };
    const { startHour, hours, level, hosts, targets } = await new SegmentFile(
      blobs,
      sizes,
      createCaches(0, 0),
    ).directory();
    let partitions = 0;
    for (const host of hosts.values()) for (let left = host.hours; left !== 0; left &= left - 1) partitions++;
    return {
      ...sizes,
      startHour,
      hours,
      level,
      partitions,
      summary: summaryOf(targets.length, hosts.values()),
    };
  }

  get fileBlockCacheBytes(): number {
    return this.#caches.fileBlocks.bytesMax;
  }

  /** The spans of the two copies of the directory. */
  get trailers(): readonly Span[] {
    const { bytes, trailerBytes: size } = this.info;
    return [2, 1].map((copies) => ({ at: bytes - copies * size, size }));
  }

  /** @throws {StoreError} STORE_CORRUPT when the file is missing, or both copies are damaged */
  directory(): Promise<Directory> {
    this.#idleSinceMs = undefined;
    if (this.#directory !== undefined) return this.#directory;
    const loading = this.#loadDirectory();
    this.#directory = loading;
    const forget = (): void => {
      this.#directory = undefined;
    };
    loading.then(({ memoryBytes }) => this.#caches.indexes.add(memoryBytes, forget), forget);
    return loading;
  }

  async #loadDirectory(): Promise<Directory> {
    const known = this.#loaded?.deref();
    if (known !== undefined) return known;
    const directory = await this.#readTrailer((json) => new Directory(json));
    this.#nameHashes ??= this.#parsed(() =>
      Uint32Array.from(directory.groupsOfName.keys(), (name) => crc32(name)),
    );
    this.#loaded = new WeakRef(directory);
    return directory;
  }

  /** Loads the checksums of a file that has them. @throws {StoreError} STORE_CORRUPT */
  checksums(): Promise<SegmentChecksums> {
    if (this.#checksums !== undefined) return this.#checksums;
    const loading = this.directory().then(({ hosts }) =>
      this.#readTrailer((json) => new SegmentChecksums(hosts, splitDirectory(json).record.checksums)),
    );
    this.#checksums = loading;
    const forget = (): void => {
      this.#checksums = undefined;
    };
    loading.then(({ memoryBytes }) => this.#caches.indexes.add(entryBytes + memoryBytes, forget), forget);
    return loading;
  }

  async #readTrailer<T>(parse: (json: Buffer) => T): Promise<T> {
    for (const span of this.trailers) {
      const trailer = bytesOf((await this.readSpans([span])).get(span.at));
      if (trailer === undefined) continue;
      return this.#parsed(() => {
        const json = decompressIndex(trailer.subarray(0, -4));
        const parsed = parse(json);
        freeOwn(json);
        return parsed;
      });
    }
    throw unreadableFile(this.info.name);
  }

  /**
   * Whether the segment is known to have none of some metrics. A rule with a long range would otherwise need all
   * directories of that range at each evaluation, even if nothing reports its metric.
   */
  lacksAll(names: ReadonlySet<string>): boolean {
    const hashes = this.#nameHashes;
    return hashes !== undefined && [...names].every((name) => !hashes.includes(crc32(name)));
  }

  /** Returns the excerpt that {@link cacheExcerpt} has made for these metrics, if it is still cached. */
  excerptOf(names: ReadonlySet<string>): DirectoryExcerpt | undefined {
    return this.#excerpts.size === 0 ? undefined : this.#excerpts.get(excerptKey(names));
  }

  /** Caches an excerpt of the directory, if few of its targets have the metrics. @param spans - all groups that have them */
  async cacheExcerpt(
    directory: Directory,
    names: ReadonlySet<string>,
    spans: readonly Span[],
  ): Promise<void> {
    if (directory.targets.length < excerptedTargetsMin || spans.length > excerptMax.groups) return;
    const key = excerptKey(names);
    if (this.#excerpts.has(key)) return;
    const targets = fewTargetsOf(names, await this.groups(spans));
    // A concurrent search may have made the excerpt meanwhile.
    if (this.#excerpts.has(key)) return;
    const excerpt = targets && new DirectoryExcerpt(directory, spans, targets);
    this.#excerpts.set(key, excerpt);
    if (excerpt === undefined)
      this.#caches.indexes.add(entryBytes + key.length, deleting(this.#excerpts, [key]));
    else this.#caches.excerpts.add(excerpt.memoryBytes + key.length, deleting(this.#excerpts, [key]));
  }

  /** Returns the slice that covers a host, if it is still cached. */
  sliceOf(hostId: string): HostSlice | undefined {
    this.#idleSinceMs = undefined;
    for (const slice of this.#slices.values()) if (slice.covers(hostId)) return slice;
    return undefined;
  }

  /** Caches the slice of the directory that covers a host. */
  cacheSlice(directory: Directory, hostId: string): HostSlice {
    const slice = new HostSlice(directory, hostId);
    this.#slices.set(slice.first, slice);
    this.#caches.fileBlocks.add(slice.memoryBytes, deleting(this.#slices, [slice.first]));
    return slice;
  }

  /** Evicts the file if it has not been read for a while. The idle time is measured between calls, so call this regularly. */
  evictIfIdle(nowMs: number): void {
    this.#idleSinceMs ??= nowMs;
    // The absolute value also covers a clock that was set back.
    if (Math.abs(nowMs - this.#idleSinceMs) >= idleMsMax) this.evict();
  }

  /** Drops what is cached of the file, except for the excerpts. */
  evict(): void {
    this.#directory = undefined;
    this.#checksums = undefined;
    this.#slices.clear();
    this.#groups.clear();
    this.#labelBlocks.clear();
    this.#pickedGroups.clear();
    this.#fileBlocks.clear();
  }

  /** Loads the indexes of groups. @returns them in the order given; undefined for one that is damaged */
  async groups(spans: readonly Span[]): Promise<(Group | undefined)[]> {
    const found = spans.map(({ at }) => this.#groups.get(at));
    if (!found.includes(undefined)) return found;
    const read = await this.readSpans(spans.filter((_, i) => found[i] === undefined));
    return spans.map(({ at }, i) => {
      const bytes = bytesOf(read.get(at));
      // A concurrent read may have decoded the index meanwhile.
      const known = found[i] ?? this.#groups.get(at);
      if (known !== undefined || bytes === undefined) return known;
      const parser = this.#caches.keyParser();
      const parserBytes = parser.memoryBytes;
      const group = this.#groupOf(bytes, (keys, count) => parser.parse(keys, count));
      this.#groups.set(at, group);
      // The group keeps its labels in memory after the parser has been replaced.
      const memoryBytes = group.memoryBytes + group.shapes.memoryBytes + parser.memoryBytes - parserBytes;
      this.#caches.indexes.add(memoryBytes, deleting(this.#groups, [at]));
      return group;
    });
  }

  /**
   * Like {@link groups}, but the result may have only the extents of some targets. In a large fleet, the whole indexes that the
   * dashboard of one host needs exceed the cache, so each refresh would decode them again. The extents of few targets are therefore
   * cached on their own, in the cache of the file blocks that they refer to.
   *
   * @param targets - ascending indexes in `directory.targets`
   */
  async groupsOf(
    directory: TargetDirectory,
    spans: readonly Span[],
    targets: readonly number[],
  ): Promise<(Group | undefined)[]> {
    if (directory.targets.length < excerptedTargetsMin || targets.length > excerptMax.targets)
      return await this.groups(spans);
    const suffix = targets.join();
    const keys = spans.map(({ at }) => `${at} ${suffix}`);
    const found = keys.map((key) => this.#pickedGroups.get(key));
    const whole = await this.groups(spans.filter((_, i) => found[i] === undefined));
    return keys.map((key, i) => {
      if (found[i] !== undefined) return found[i];
      const picked = whole.shift()?.pick(targets);
      if (picked === undefined) return undefined;
      this.#pickedGroups.set(key, picked);
      this.#caches.fileBlocks.add(
        picked.memoryBytes + picked.shapes.memoryBytes + key.length,
        deleting(this.#pickedGroups, [key]),
      );
      return picked;
    });
  }

  /** Reads the index of a group from the disk, with the keys of its shapes, and does not cache it. @returns undefined when it is damaged */
  async readGroup(span: Span): Promise<Group<string[]> | undefined> {
    const bytes = bytesOf((await this.readSpans([span])).get(span.at));
    return bytes && this.#groupOf(bytes, readKeys);
  }

  /** Like {@link groups}, but leaves out the shapes of those that are not cached. Parsing those of pods takes most of the time. */
  async groupsWithoutShapes(spans: readonly Span[]): Promise<(Group | undefined)[]> {
    const found = spans.map(({ at }) => this.#groups.get(at));
    const read = await this.readSpans(spans.filter((_, i) => found[i] === undefined));
    return spans.map(({ at }, i) => {
      const bytes = bytesOf(read.get(at));
      return found[i] ?? (bytes && this.#groupOf(bytes, () => noShapes));
    });
  }

  #groupOf<Shapes>(stored: Uint8Array, readShapes: ShapesReader<Shapes>): Group<Shapes> {
    return this.#parsed(() => {
      const index = decompressIndex(stored);
      const group = Group.decode(index, stored.length, readShapes);
      freeOwn(index);
      return group;
    });
  }

  /** Loads a block of the label index. @returns undefined when it is damaged */
  async labelBlock(span: Span): Promise<LabelBlock | undefined> {
    const known = this.#labelBlocks.get(span.at);
    if (known !== undefined) return known;
    const bytes = bytesOf((await this.readSpans([span])).get(span.at));
    // A concurrent read may have decoded the block meanwhile.
    if (bytes === undefined || this.#labelBlocks.has(span.at)) return this.#labelBlocks.get(span.at);
    const block = this.#parsed(() => new LabelBlock(decompressIndex(bytes)));
    this.#labelBlocks.set(span.at, block);
    this.#caches.indexes.add(entryBytes + block.memoryBytes, deleting(this.#labelBlocks, [span.at]));
    return block;
  }

  /**
   * Loads file blocks, from the cache where it has them.
   *
   * @param scannedBytes - the size of all file blocks that the caller's query has asked for, including these
   * @param uncached - receives the buffers that were read and not cached, which belong to the caller
   */
  async fileBlocks(spans: Iterable<Span>, scannedBytes = 0, uncached?: ArrayBuffer[]): Promise<FileBlocks> {
    const fillsCache = scannedBytes <= scanShareMax * this.#caches.fileBlocks.bytesMax;
    const found = new Map<number, Encoded>();
    const absent: Span[] = [];
    for (const span of spans) {
      const cached = this.#fileBlocks.get(span.at);
      if (cached === undefined) absent.push(span);
      else found.set(span.at, cached);
    }
    await this.#read(absent, (fileBlocks, buffer) => {
      for (const [at, fileBlock] of fileBlocks) found.set(at, fileBlock);
      if (!fillsCache) {
        uncached?.push(buffer);
        return;
      }
      for (const [at, fileBlock] of fileBlocks) this.#fileBlocks.set(at, fileBlock);
      // The file blocks of one read share its buffer, so they are evicted together.
      this.#caches.fileBlocks.add(buffer.byteLength, deleting(this.#fileBlocks, [...fileBlocks.keys()]));
    });
    return found;
  }

  /** Reads spans from the disk, and verifies their checksums. */
  async readSpans(spans: readonly Span[]): Promise<FileBlocks> {
    const found = new Map<number, Encoded>();
    await this.#read(spans, (fileBlocks) => {
      for (const [at, fileBlock] of fileBlocks) found.set(at, fileBlock);
    });
    return found;
  }

  async #read(
    spans: readonly Span[],
    onRead: (fileBlocks: FileBlocks, buffer: ArrayBuffer) => void,
  ): Promise<void> {
    if (spans.length === 0) return;
    await using file = await this.#blobs.open(this.info.name);
    // All spans of a missing file count as damaged.
    if (file === undefined) return;
    const reads = coalesced(spans.filter((span) => isWithin(span, this.info.bytes)));
    const work = async (): Promise<void> => {
      for (const together of reads) {
        const first = together[0]!.at;
        const last = together.at(-1)!;
        const bytes = await readAt(file, first, last.at + last.size - first);
        const memory = memoryOf(bytes);
        const fileBlocks = new Map<number, Encoded>();
        for (const { at, size } of together) {
          const fileBlock = { memory, start: at - first, end: at - first + size };
          if (isIntact(fileBlock, at)) fileBlocks.set(at, fileBlock);
        }
        onRead(fileBlocks, bytes.buffer);
      }
    };
    await Promise.all(Array.from({ length: Math.min(spans.length, file.readsAtOnce ?? readsAtOnce) }, work));
  }

  #parsed<T>(parse: () => T): T {
    try {
      return parse();
    } catch (cause) {
      if (cause instanceof StoreError && cause.code === "STORE_VERSION_UNKNOWN") throw cause;
      throw segmentDamage(this.info.name, "an index cannot be decoded", cause);
    }
  }
}

/** Creates an eviction callback. A closure in the caller would keep everything that the caller has read alive. */
function deleting<Key>(cached: Map<Key, unknown>, keys: readonly Key[]): () => void {
  return () => {
    for (const key of keys) cached.delete(key);
  };
}

export function unreadableFile(name: string): StoreError {
  return segmentDamage(name, "the file is missing or truncated, or its directory is damaged");
}

/** Returns the bytes of an extent, or undefined when its file block is damaged. */
export function extentIn(fileBlocks: FileBlocks, layout: ExtentLayout, extent: number): Encoded | undefined {
  const fileBlock = fileBlocks.get(layout.fileBlockOf(extent).at);
  if (fileBlock === undefined) return undefined;
  const start = fileBlock.start + layout.offsets[extent]!;
  return { memory: fileBlock.memory, start, end: start + layout.lengths[extent]! };
}

function bytesOf(fileBlock: Encoded | undefined): Uint8Array | undefined {
  return fileBlock?.memory.bytes.subarray(fileBlock.start, fileBlock.end);
}

/** Whether a file block was read completely, and has the right checksum for its position in the file. */
function isIntact({ memory: { bytes, view }, start, end }: Encoded, at: number): boolean {
  if (end > bytes.length) return false;
  const contentEnd = end - checksumBytes;
  return view.getUint32(contentEnd, true) === checksumOf(bytes.subarray(start, contentEnd), at);
}

/** Spans come from the file, so a malformed directory can give them any value. */
function isWithin({ at, size }: Span, fileBytes: number): boolean {
  const isWhole = Number.isInteger(at) && Number.isInteger(size);
  return isWhole && at >= 0 && size >= checksumBytes && at + size <= fileBytes;
}

function* coalesced(spans: readonly Span[]): Generator<readonly Span[]> {
  let together: Span[] = [];
  for (const span of spans.toSorted((a, b) => a.at - b.at)) {
    const last = together.at(-1);
    if (
      last !== undefined &&
      (span.at - last.at - last.size > gapBytesMax || span.at - together[0]!.at > readBytesMax)
    ) {
      yield together;
      together = [];
    }
    together.push(span);
  }
  if (together.length > 0) yield together;
}

/** Returns fewer bytes than `size` when the file ends before. */
async function readAt(file: ReadableFile, at: number, size: number): Promise<Uint8Array<ArrayBuffer>> {
  const bytes = new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
  for (let length = 0; length < size; ) {
    const { bytesRead } = await file.read(bytes, length, size - length, at + length);
    if (bytesRead === 0) return bytes.subarray(0, length);
    length += bytesRead;
  }
  return bytes;
}

function excerptKey(names: ReadonlySet<string>): string {
  return JSON.stringify([...names]);
}
