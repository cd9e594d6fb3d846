import { idAt, instantAt, wordAt } from "./fragment-field.ts";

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
}

const segmentFieldBytes = 42;

/** The largest valid {@link SegmentName.groupBits}. */
const groupBitsMax = 16;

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
  };
}

/** Returns the field of a section, in Latin-1. Section 0 holds the time sets, and section n + 1 holds group n. */
function sectionField({ id }: Pick<SegmentName, "id">, section: number): string {
  return id + String.fromCharCode(section >>> 16, (section >>> 8) & 0xff, section & 0xff);
}

/** Returns the fields of all sections of a segment, in order. */
export function sectionFields(name: SegmentName): string[] {
  return Array.from({ length: 1 + 2 ** name.groupBits }, (_, section) => sectionField(name, section));
}
