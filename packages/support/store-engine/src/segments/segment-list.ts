import { randomUUID } from "node:crypto";
import { blockMs, type Deletion, type Partition, StoreError, type TimeRange } from "@mon/store";
import type { Expiry } from "@mon/store/internal";
import { describeRange } from "@mon/store/internal";
import type { Blobs } from "../blobs/blobs.ts";
import type { Batch } from "../database/batch.ts";
import type { Database } from "../database/database.ts";
import { endOfSpace, hostKey, singleKey, space } from "../database/key.ts";
import { jsonOfPayload, jsonPayload, unseal } from "../database/record.ts";
import { type ExpiryMark, mayHaveExpired } from "../expiry/segment-expiry.ts";
import { hourOf, rangeOfSegment, type SegmentInfo, segmentDamage } from "./format.ts";
import type { HostSlice } from "./host-slice.ts";
import { createCaches, type SegmentCaches, SegmentFile, unreadableFile } from "./segment-file.ts";
import type { Directory } from "./segment-index.ts";
import { Tombstone } from "./tombstone.ts";
import { type Hidden, visibleHours } from "./visibility.ts";

/** A live segment. */
export class Segment implements Hidden {
  readonly info: SegmentInfo;
  readonly file: SegmentFile;
  trimmedMs: number = Number.NEGATIVE_INFINITY;
  readonly removed: Map<string, number> = new Map();
  removedPartitions = 0;
  /** The deletes that hide samples of the file, until it is rewritten. The list is replaced, never changed. */
  tombstones: readonly Tombstone[] = [];
  /** Which expired series the file is known to lack. */
  expired: ExpiryMark | undefined;
  /** Describes the first damage that was found. */
  damage: string | undefined;
  /** False while the file may need a rewrite to get a sound label index. */
  isIndexed: boolean;
  /** Describes damage to one copy of the directory or to the label index, which loses nothing. */
  trailerDamage: string | undefined;
  /**
   * Whether the readable data was copied to another segment. This one then stays only to report the loss until it is repaired.
   */
  isSalvaged = false;
  /** The number of readers. The file is deleted when the segment has left the list and has none. */
  pins = 0;
  readonly #expiry: () => Expiry | undefined;

  constructor(file: SegmentFile, expiry: () => Expiry | undefined = () => undefined) {
    this.#expiry = expiry;
    this.info = file.info;
    this.file = file;
    this.isIndexed = file.info.isIndexed === true;
  }

  /** The store's current expiry, if it may hide samples of the file. */
  get expiry(): Expiry | undefined {
    const expiry = this.#expiry();
    return expiry !== undefined && mayHaveExpired(this, expiry) ? expiry : undefined;
  }

  /** A damaged segment is left out of merges, which would hide the loss. */
  get isDamaged(): boolean {
    return this.damage !== undefined;
  }

  overlaps({ startMs, endMs }: TimeRange): boolean {
    const own = rangeOfSegment(this.info);
    return own.startMs <= endMs && own.endMs >= startMs;
  }

  /** Returns the directory, or undefined when the segment is lost as a whole. Reads name that loss. */
  async readableDirectory(onDamage?: (reason: string) => void): Promise<Directory | undefined> {
    try {
      if (this.isSalvaged) throw segmentDamage(this.info.name, "its repair has not finished");
      return await this.file.directory();
    } catch (error) {
      if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
      const damage = this.noteDamage(error.message);
      onDamage?.(damage);
      return undefined;
    }
  }

  /** Returns the hosts around an id, or undefined when the segment is lost as a whole. */
  async hostsAround(hostId: string): Promise<HostSlice | undefined> {
    const known = this.isSalvaged ? undefined : this.file.sliceOf(hostId);
    if (known !== undefined) return known;
    const directory = await this.readableDirectory();
    return directory && this.file.cacheSlice(directory, hostId);
  }

  /** Marks the segment as damaged. @returns a description of the loss, which is the same for all its damage */
  noteDamage(cause: string): string {
    this.damage ??= describeRange(cause, rangeOfSegment(this.info)).reason;
    return this.damage;
  }

  noteDamagedFileBlock(): string {
    return this.noteDamage(segmentDamage(this.info.name, "a block does not pass its checksum").message);
  }

  /** Hides hours of a host, given as one bit each. */
  remove(hostId: string, hours: number): void {
    const known = this.removed.get(hostId) ?? 0;
    for (let added = hours & ~known; added !== 0; added &= added - 1) this.removedPartitions++;
    this.removed.set(hostId, known | hours);
  }
}

/** Segments whose files stay until they are released. */
export interface PinnedSegments extends Disposable {
  readonly segments: readonly Segment[];
}

/** The payload of a `g` record. */
export type SegmentRecord = SegmentInfo & {
  readonly trimmedMs?: number;
  readonly deletions?: readonly Deletion[];
  readonly expired?: ExpiryMark;
};
/** The payload of a `t` record. */
export type RemovalRecord = readonly [segment: string, hostId: string, hours: number];

const fileName = /^(\d+)_-?\d+\.seg$/;

/** The live segments of a store. The database records which they are, and what of them is hidden. */
export class SegmentList {
  /** Distinguishes this list from those of earlier openings, whose files may have had the same names. */
  readonly id: string = randomUUID();
  readonly blobs: Blobs;
  readonly cacheBytes: number;
  /** Returns the current expiry, which applies to all segments. */
  expiry: () => Expiry | undefined = () => undefined;
  readonly #caches: SegmentCaches;
  /** Whether other processes use the blobs too. They are then deleted by the `Sweeper`. */
  readonly #isShared: boolean;
  /** Roughly the oldest first: after opening, a merged segment follows those flushed before its merge. It is replaced, never changed. */
  #segments: readonly Segment[] = [];
  /** Segments that have left the list, and still have readers. */
  readonly #retired = new Set<Segment>();
  /** Files that existed at opening, and not in the list. */
  #unlisted: string[] = [];
  #lastJob = 0;
  /** The segments whose records had no `lastWriteMs`, because an earlier release wrote them. */
  readonly undated: Segment[] = [];

  private constructor(blobs: Blobs, cacheBytes: number, isShared: boolean) {
    this.#isShared = isShared;
    this.blobs = blobs;
    this.cacheBytes = cacheBytes;
    this.#caches = createCaches(cacheBytes / 2, cacheBytes);
  }

  static async load(
    {
      database,
      blobs,
      isShared = false,
    }: { readonly database: Database; readonly blobs: Blobs; readonly isShared?: boolean },
    cacheBytes: number,
    nowMs: number,
    onDamage: (reason: string) => void,
  ): Promise<SegmentList> {
    const list = new SegmentList(blobs, cacheBytes, isShared);
    const byName = new Map<string, Segment>();
    for await (const record of records<SegmentRecord>(database, space.segment, onDamage)) {
      const lastWriteMs = record.lastWriteMs ?? (await list.#modifiedMs(record.name)) ?? nowMs;
      const segment = list.fromRecord({ ...record, lastWriteMs });
      if (record.lastWriteMs === undefined) list.undated.push(segment);
      byName.set(record.name, segment);
    }
    for await (const [name, hostId, hours] of records<RemovalRecord>(database, space.removal, onDamage))
      byName.get(name)?.remove(hostId, hours);
    list.#segments = [...byName.values()];
    const files = await blobs.list();
    if (!isShared) list.#unlisted = files.filter((name) => fileName.test(name) && !byName.has(name));
    const present = new Set(files);
    for (const segment of byName.values()) {
      const { name } = segment.info;
      if (!present.has(name)) segment.noteDamage(unreadableFile(name).message);
    }
    for (const name of [...list.#unlisted, ...byName.keys()])
      list.#lastJob = Math.max(list.#lastJob, Number(fileName.exec(name)![1]));
    return list;
  }

  get all(): readonly Segment[] {
    return this.#segments;
  }

  /** The names of the segments that have left the list, and still have readers. */
  get stillRead(): string[] {
    return Array.from(this.#retired, ({ info }) => info.name);
  }

  /** Returns when a file was last modified, or undefined if it is missing. */
  #modifiedMs(name: string): Promise<number | undefined> {
    return this.blobs.stat(name).then(
      ({ modifiedMs }) => modifiedMs,
      () => undefined,
    );
  }

  /** Returns the digits that begin the names of new files. */
  nextJob(): string {
    return this.blobs.jobName(++this.#lastJob);
  }

  /** Makes a segment that is not in the list yet. */
  create(info: SegmentInfo, lastWriteMs: number): Segment {
    return new Segment(new SegmentFile(this.blobs, { ...info, lastWriteMs }, this.#caches), () =>
      this.expiry(),
    );
  }

  /** Makes a segment that is not in the list yet from a record with `lastWriteMs`. */
  fromRecord(record: SegmentRecord): Segment {
    const { trimmedMs: _trimmedMs, deletions: _deletions, expired: _expired, ...info } = record;
    const segment = this.create(info, info.lastWriteMs!);
    applyRecord(segment, record);
    return segment;
  }

  /**
   * Takes over the records that another process has written in one batch.
   *
   * @param records - by name; undefined where one was deleted
   */
  follow(records: ReadonlyMap<string, SegmentRecord | undefined>, removals: readonly RemovalRecord[]): void {
    if (records.size + removals.length === 0) return;
    const byName = new Map(this.#segments.map((segment) => [segment.info.name, segment]));
    const gone = this.#segments.filter(({ info }) => records.has(info.name) && !records.get(info.name));
    const added: Segment[] = [];
    for (const [name, record] of records) {
      if (record === undefined) continue;
      const known = byName.get(name);
      if (known === undefined) added.push(this.fromRecord(record));
      else applyRecord(known, record);
    }
    this.replace(gone, added);
    for (const [name, hostId, hours] of removals)
      this.#segments.find(({ info }) => info.name === name)?.remove(hostId, hours);
  }

  /** Adds the unlisted files to the list, after LevelDB may have lost records. Samples that are there twice are folded by reads. */
  async adoptUnlisted(nowMs: number): Promise<void> {
    for (const name of this.#unlisted.splice(0)) {
      try {
        this.replace([], [this.create(await SegmentFile.describe(this.blobs, name), nowMs)]);
      } catch (error) {
        // A crash has interrupted the writing of that file.
        if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
      }
    }
  }

  /** Prepares for new files, and deletes those of jobs that a crash interrupted. */
  async prepareBlobs(): Promise<void> {
    await this.blobs.prepare();
    for (const name of this.#unlisted.splice(0)) await this.blobs.remove(name);
  }

  /** Pins the segments that may have samples in a range, or all. */
  pin(range?: TimeRange): PinnedSegments {
    const segments =
      range === undefined ? this.#segments : this.#segments.filter((one) => one.overlaps(range));
    for (const segment of segments) segment.pins++;
    return {
      segments,
      [Symbol.dispose]: () => {
        for (const segment of segments) segment.pins--;
        this.#deleteUnread();
      },
    };
  }

  /** Changes the list in memory. New segments take the place of the first one that goes, so the list stays in order of age. */
  replace(gone: readonly Segment[], added: readonly Segment[]): void {
    const at = gone.length === 0 ? this.#segments.length : this.#segments.indexOf(gone[0]!);
    this.#segments = this.#segments.toSpliced(at, 0, ...added).filter((segment) => !gone.includes(segment));
    for (const segment of gone) this.#retired.add(segment);
    this.#deleteUnread();
  }

  #deleteUnread(): void {
    for (const segment of this.#retired) {
      if (segment.pins > 0) continue;
      this.#retired.delete(segment);
      segment.file.evict();
      // A file that cannot be deleted now is not in the list, so the next open deletes it.
      if (!this.#isShared) this.blobs.remove(segment.info.name).catch(() => {});
    }
  }
}

/** Returns the name of the segment that a description of damage is about, if it is about one. */
export function damagedSegmentName(damage: string): string | undefined {
  return /^segments\/([^:]+):/.exec(damage)?.[1];
}

function applyRecord(
  segment: Segment,
  { trimmedMs, deletions = [], expired, isIndexed }: SegmentRecord,
): void {
  segment.trimmedMs = trimmedMs ?? segment.trimmedMs;
  // Tombstones are only added.
  if (deletions.length > segment.tombstones.length)
    segment.tombstones = deletions.map((deletion) => new Tombstone(deletion));
  segment.expired = expired;
  segment.isIndexed = isIndexed === true;
}

export function recordOfSegment({ info, isIndexed, trimmedMs, tombstones, expired }: Segment): SegmentRecord {
  return {
    ...info,
    isIndexed,
    ...(Number.isFinite(trimmedMs) && { trimmedMs }),
    ...(expired !== undefined && expired.periods > 0 && { expired }),
    ...(tombstones.length > 0 && { deletions: tombstones.map(({ deletion }) => deletion) }),
  };
}

/** @param isMove - whether the segment is new, and has only samples that the store had before */
export function putSegment(batch: Batch, segment: Segment, isMove = false): void {
  batch.put(hostKey(space.segment, segment.info.name), jsonPayload(recordOfSegment(segment)), isMove);
  for (const hostId of segment.removed.keys()) putRemoval(batch, segment, hostId);
}

export function putRemoval(batch: Batch, { info, removed }: Segment, hostId: string, added = 0): void {
  const record: RemovalRecord = [info.name, hostId, (removed.get(hostId) ?? 0) | added];
  batch.put(hostKey(space.removal, info.name, hostId), jsonPayload(record));
}

export function deleteSegment(batch: Batch, { info, removed }: Segment): void {
  batch.delete(hostKey(space.segment, info.name));
  for (const hostId of removed.keys()) batch.delete(hostKey(space.removal, info.name, hostId));
}

/** Returns the bit of a partition's hour in a segment; 0 when the window does not have that hour. */
export function hourBitOf({ info }: Segment, { blockStartMs }: Partition): number {
  const hour = hourOf(blockStartMs) - info.startHour;
  return hour >= 0 && hour < info.hours ? 1 << hour : 0;
}

/** Whether a segment has a partition, and does not hide it. */
export async function hasPartition(segment: Segment, partition: Partition): Promise<boolean> {
  const bit = hourBitOf(segment, partition);
  const host = bit === 0 ? undefined : (await segment.hostsAround(partition.hostId))?.get(partition.hostId);
  return host !== undefined && (visibleHours(host, segment) & bit) !== 0;
}

/** Whether a block of a segment may end at or before a time. */
export function mayEndBy({ info }: Segment, timeMs: number): boolean {
  return (info.startHour + 1) * blockMs <= timeMs;
}

async function* records<T>(
  database: Database,
  first: number,
  onDamage: (reason: string) => void,
): AsyncGenerator<T> {
  for await (const entries of database.scan({ gte: singleKey(first), lt: endOfSpace(first) }, { onDamage })) {
    for (const [key, value] of entries) {
      const payload = unseal(key, value);
      if (payload === undefined) onDamage("a record of the list of segments does not pass its checksum");
      else yield jsonOfPayload<T>(payload);
    }
  }
}
