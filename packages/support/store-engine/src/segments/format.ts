/** The constants and records of segment files. docs/formats/segments.md describes the layout. */
import { constants, crc32, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { blockMs, StoreError } from "@mon/store";
import { viewOf } from "../database/key.ts";

export const segmentVersion = 1;
/** A file block of extents is closed when it has at least this many bytes. */
export const fileBlockBytesMin = 4_096;
export const checksumBytes = 4;
/** A page's header holds its hour in the window and its time set as `set × hourRadix + hour`. */
export const hourRadix = 32;
/** The largest decompressed index. It bounds what a reader allocates. */
const indexBytesMax = 1024 * 1024 * 1024;

/** The hours since the Unix epoch in which the blocks of a segment start. */
export interface Window {
  readonly startHour: number;
  /** At most 24. */
  readonly hours: number;
}

/** What the list of segments records about a file. */
export interface SegmentInfo extends Window {
  /** The name of the file. */
  readonly name: string;
  /** How often its samples have been rewritten by merges. */
  readonly level: number;
  readonly partitions: number;
  readonly bytes: number;
  /** The size of one of the two copies of the directory, with its footer. */
  readonly trailerBytes: number;
  /** It lets queries and the merge plan pass over the segment without reading its directory. A record may lack it. */
  readonly summary?: SegmentSummary;
  /** Whether the directory has `checksums`. */
  readonly hasChecksums?: boolean;
  /** Whether it has a label index, or is known to get none. The record of a segment of an earlier release gains this later. */
  readonly isIndexed?: boolean;
  /** No sample of the segment was written to the store after this wall-clock time. The list of segments adds it. */
  readonly lastWriteMs?: number;
}

export interface SegmentSummary {
  readonly targets: number;
  /** The first and the last timestamp. */
  readonly minMs: number;
  readonly maxMs: number;
}

/** A checksummed range of a file. */
export interface Span {
  readonly at: number;
  /** The size, including the checksum. */
  readonly size: number;
}

/** The table of contents of a segment. */
export interface DirectoryRecord extends Window {
  readonly version: number;
  readonly level: number;
  /** The keys of the targets, ascending. */
  readonly targets: readonly string[];
  /** The hosts, ascending by id. */
  readonly hosts: readonly HostRecord[];
  /** Where the time sets of the first host start. */
  readonly timesAt: number;
  readonly groups: readonly GroupRecord[];
  /** The checksums of the partitions, in Base64. Releases up to 0.3.0 neither write nor read them. */
  readonly checksums?: string;
  /** Releases up to 0.4.0 neither write nor read it. */
  readonly labels?: LabelIndexRecord | undefined;
}

export interface LabelIndexRecord {
  /** For each group, the number of its first shape. One more entry has the number of shapes. */
  readonly firstShapes: readonly number[];
  /** Those of one label ascend by value. */
  readonly blocks: readonly LabelBlockRecord[];
}

export type LabelBlockRecord = readonly [
  label: string,
  firstValue: string,
  values: number,
  at: number,
  size: number,
];

/** `hours` has one bit for each hour of the window in which the host has samples. */
export type HostRecord = readonly [
  hostId: string,
  hours: number,
  minMs: number,
  maxMs: number,
  timesBytes: number,
];

/** The index of some consecutive series, and the metric names that it has. */
export interface GroupRecord extends Span {
  readonly names: readonly string[];
}

export function hourOf(blockStartMs: number): number {
  return Math.floor(blockStartMs / blockMs);
}

export function windowOf(blockStartMs: number, hours: number): Window {
  return { startHour: Math.floor(hourOf(blockStartMs) / hours) * hours, hours };
}

/** The timestamps that a window can hold. Its last blocks end up to an hour after it. */
export function rangeOfWindow({ startHour, hours }: Window): { startMs: number; endMs: number } {
  return { startMs: startHour * blockMs, endMs: (startHour + hours + 1) * blockMs - 1 };
}

/** The timestamps that a segment may have. */
export function rangeOfSegment(info: SegmentInfo): { startMs: number; endMs: number } {
  const { summary } = info;
  return summary === undefined ? rangeOfWindow(info) : { startMs: summary.minMs, endMs: summary.maxMs };
}

export function summaryOf(targets: number, hosts: Iterable<Omit<SegmentSummary, "targets">>): SegmentSummary {
  let minMs = Number.POSITIVE_INFINITY;
  let maxMs = Number.NEGATIVE_INFINITY;
  for (const host of hosts) {
    minMs = Math.min(minMs, host.minMs);
    maxMs = Math.max(maxMs, host.maxMs);
  }
  return { targets, minMs, maxMs };
}

/** Returns the checksum of a span. It covers the position too, so that bytes which were written to the wrong place do not pass. */
export function checksumOf(content: Uint8Array, at: number): number {
  return crc32(content, at % 2 ** 32);
}

export function compressIndex(bytes: Uint8Array): Uint8Array {
  return zstdCompressSync(bytes);
}

/**
 * Decompresses into one buffer. By default Node joins small ones, which stay until the next collection, and the directory of
 * 250,000 hosts then takes 57 MiB instead of 23.
 *
 * @param span - with its checksum
 */
export function decompressIndex(span: Uint8Array): Buffer {
  const chunkSize = Math.min(largeContentSizeOf(span) ?? constants.Z_DEFAULT_CHUNK, indexBytesMax);
  return zstdDecompressSync(span.subarray(0, -checksumBytes), { chunkSize, maxOutputLength: indexBytesMax });
}

/** Reads `Frame_Content_Size` of RFC 8878, if the frame has it in four bytes, as it does from 65,792 bytes on. */
function largeContentSizeOf(frame: Uint8Array): number | undefined {
  const descriptor = frame[4]!;
  const hasWindow = (descriptor & 0x20) === 0;
  return descriptor >>> 6 === 2 ? viewOf(frame).getUint32(5 + Number(hasWindow), true) : undefined;
}

export function segmentDamage(name: string, reason: string, cause?: unknown): StoreError {
  return new StoreError("STORE_CORRUPT", `segments/${name}: ${reason}`, { cause });
}
