import { blockMs } from "@mon/store";
import { idAt, instantAt, putInstant, wordAt } from "./fragment-field.ts";
import { dayStart } from "./key-space.ts";

/** Describes a segment. All of it is in the name of a field, so that one HKEYS lists what a reader needs to address a series. */
export interface SegmentName {
  /** The start of the host's first block on the segment's day. Hours are counted from it. */
  readonly originMs: number;
  /** Eight random bytes, in Latin-1. */
  readonly id: string;
  /** The hash of its series list, in Latin-1. */
  readonly seriesListId: string;
  /** Has a bit for each hour with samples; the lowest bit is hour 0. */
  readonly hours: number;
  readonly firstMs: number;
  readonly lastMs: number;
  /** The total size of its series list and sections. */
  readonly bytes: number;
  /** The segment has 2 ** groupBits groups of series. */
  readonly groupBits: number;
  /** Whether more fragments of its block were expected when it was written. */
  readonly isPartial: boolean;
}

const segmentFieldBytes = 42;

export function segmentField(name: SegmentName): Buffer {
  const field = Buffer.allocUnsafe(segmentFieldBytes);
  putInstant(field, 0, name.originMs);
  field.write(name.id, 8, "latin1");
  field.write(name.seriesListId, 16, "latin1");
  field.writeUInt32BE(name.hours, 24);
  field.writeUInt32BE(name.firstMs - name.originMs, 28);
  field.writeUInt32BE(name.lastMs - name.originMs, 32);
  field.writeUInt32BE(name.bytes, 36);
  field[40] = name.groupBits;
  field[41] = name.isPartial ? 1 : 0;
  return field;
}

/** The largest valid {@link SegmentName.groupBits}. */
export const groupBitsMax = 16;

/** Returns undefined if the field is not that of a segment. */
export function readSegmentField(field: Uint8Array): SegmentName | undefined {
  if (field.length !== segmentFieldBytes || field[40]! > groupBitsMax) return undefined;
  const originMs = instantAt(field, 0);
  return {
    originMs,
    id: idAt(field, 8),
    seriesListId: idAt(field, 16),
    hours: wordAt(field, 24),
    firstMs: originMs + wordAt(field, 28),
    lastMs: originMs + wordAt(field, 32),
    bytes: wordAt(field, 36),
    groupBits: field[40]!,
    isPartial: field[41] === 1,
  };
}

/** Returns the field of a section, in Latin-1. Section 0 holds the time sets, and section n + 1 holds group n. */
export function sectionField({ id }: Pick<SegmentName, "id">, section: number): string {
  return id + String.fromCharCode(section >>> 16, (section >>> 8) & 0xff, section & 0xff);
}

/** Returns the fields of all sections of a segment, in order. */
export function sectionFields(name: SegmentName): string[] {
  return Array.from({ length: 1 + 2 ** name.groupBits }, (_, section) => sectionField(name, section));
}

/** Returns the start of the host's first block on the day of a block. */
export function originOf(blockStartMs: number): number {
  return blockStartMs - Math.floor((blockStartMs - dayStart(blockStartMs)) / blockMs) * blockMs;
}

/** Returns a bit mask with the hours of the given blocks. Blocks outside the day that begins at `originMs` are ignored. */
export function hoursOf(originMs: number, blocks: Iterable<number>): number {
  let hours = 0;
  for (const blockStartMs of blocks) {
    const hour = (blockStartMs - originMs) / blockMs;
    if (hour >= 0 && hour < 24) hours |= 1 << hour;
  }
  return hours;
}

/** Returns the starts of the blocks in which a segment has samples. */
export function blocksOf({ originMs, hours }: SegmentName): number[] {
  const blocks: number[] = [];
  for (let hour = 0; hour < 24; hour++) if (hours & (1 << hour)) blocks.push(originMs + hour * blockMs);
  return blocks;
}
