import type { Fragment } from "@mon/store";

/** The size of the field name of a whole fragment, which consists of its timestamp and its id. */
export const fragmentFieldBytes = 16;
/** The offset of the series list id in the field name of a values-only fragment. The id of the pointer writer follows it. */
const seriesListStart = 16;
/** The size of the field name of a values-only fragment. */
export const valuesFieldBytes = 30;

const two32 = 2 ** 32;

/** Reads a timestamp, which is a signed big-endian 64-bit integer. */
export function instantAt(bytes: Uint8Array, position: number): number {
  const high =
    (bytes[position]! << 24) |
    (bytes[position + 1]! << 16) |
    (bytes[position + 2]! << 8) |
    bytes[position + 3]!;
  return high * two32 + wordAt(bytes, position + 4);
}

/** Reads an unsigned big-endian 32-bit integer. */
export function wordAt(bytes: Uint8Array, position: number): number {
  return (
    ((bytes[position]! << 24) |
      (bytes[position + 1]! << 16) |
      (bytes[position + 2]! << 8) |
      bytes[position + 3]!) >>>
    0
  );
}

/** Parses the field name of a whole or values-only fragment. Returns undefined for any other field. */
export function readFragmentField(
  field: Uint8Array,
): Pick<Fragment, "timestampMs" | "idHigh" | "idLow"> | undefined {
  if (field.length !== fragmentFieldBytes && field.length !== valuesFieldBytes) return undefined;
  return { timestampMs: instantAt(field, 0), idHigh: wordAt(field, 8), idLow: wordAt(field, 12) };
}

/**
 * Returns the name of the field that stores a series list.
 *
 * @param seriesListId - in Latin-1
 */
export function seriesListField(seriesListId: string): Buffer {
  return Buffer.from(`s${seriesListId}`, "latin1");
}

/** Whether a field holds a values-only fragment, whose names and labels are in a separate series list. */
export function hasValuesAlone(field: Uint8Array): boolean {
  return field.length === valuesFieldBytes;
}

/** Returns the series list id from the field name of a values-only fragment, in Latin-1. */
export function seriesListIdOf(field: Uint8Array): string {
  return idAt(field, seriesListStart);
}

/** Returns eight bytes as a Latin-1 string. For this length it is several times as fast as `Buffer.toString`. */
export function idAt(bytes: Uint8Array, at: number): string {
  return String.fromCharCode(
    bytes[at]!,
    bytes[at + 1]!,
    bytes[at + 2]!,
    bytes[at + 3]!,
    bytes[at + 4]!,
    bytes[at + 5]!,
    bytes[at + 6]!,
    bytes[at + 7]!,
  );
}
