import type { Fragment } from "@mon/store";

/** The size of the field name of a whole fragment, which consists of its timestamp and its id. */
export const fragmentFieldBytes = 16;
/** The offset of the series list id in the field name of a values-only fragment. The id of the pointer writer follows it. */
export const seriesListStart = 16;
/** The size of the field name of a values-only fragment. */
export const valuesFieldBytes = 30;

const two32 = 2 ** 32;

/** Writes a timestamp as a signed big-endian 64-bit integer, which Lua reads with `struct.unpack('>i8', …)`. */
export function putInstant(target: Buffer, position: number, timestampMs: number): void {
  const high = Math.floor(timestampMs / two32);
  target.writeInt32BE(high, position);
  target.writeUInt32BE(timestampMs - high * two32, position + 4);
}

/** Reads a timestamp that {@link putInstant} wrote. */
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

/** Writes the field of a fragment within its bucket. */
export function putFragmentField(
  target: Buffer,
  { timestampMs, idHigh, idLow }: Pick<Fragment, "timestampMs" | "idHigh" | "idLow">,
): void {
  putInstant(target, 0, timestampMs);
  target.writeUInt32BE(idHigh, 8);
  target.writeUInt32BE(idLow, 12);
}

/**
 * Writes the field name of a values-only fragment.
 *
 * @param ids - the id of its series list, followed by the id of its pointer writer
 */
export function putValuesField(
  target: Buffer,
  fragment: Pick<Fragment, "timestampMs" | "idHigh" | "idLow">,
  ids: Uint8Array,
): void {
  putFragmentField(target, fragment);
  target.set(ids, seriesListStart);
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
