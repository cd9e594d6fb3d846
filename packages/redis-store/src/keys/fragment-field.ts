import type { Fragment } from "@mon/store";

/** Bytes of a field that has a whole fragment: its instant and its id. */
export const fragmentFieldBytes = 16;
/** Where the id of the series list begins in the field of a fragment stored by its values alone; the pointer writer's id follows. */
export const seriesListStart = 16;
/** Its bytes. */
export const valuesFieldBytes = 30;

const two32 = 2 ** 32;

/** Writes an instant as a signed 64-bit integer, big-endian: what Lua's `struct.unpack('>i8', …)` reads. */
export function putInstant(target: Buffer, position: number, timestampMs: number): void {
  const high = Math.floor(timestampMs / two32);
  target.writeInt32BE(high, position);
  target.writeUInt32BE(timestampMs - high * two32, position + 4);
}

/** The instant at a place, as {@link putInstant} wrote it. */
export function instantAt(bytes: Uint8Array, position: number): number {
  const high =
    (bytes[position]! << 24) |
    (bytes[position + 1]! << 16) |
    (bytes[position + 2]! << 8) |
    bytes[position + 3]!;
  return high * two32 + wordAt(bytes, position + 4);
}

/** The unsigned 32-bit integer at a place, big-endian. */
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

/** Writes the field of a fragment stored by its values alone. @param ids - of its series list and its pointer writer */
export function putValuesField(
  target: Buffer,
  fragment: Pick<Fragment, "timestampMs" | "idHigh" | "idLow">,
  ids: Uint8Array,
): void {
  putFragmentField(target, fragment);
  target.set(ids, seriesListStart);
}

/** Which fragment a field names; undefined when it is none of ours. */
export function readFragmentField(
  field: Uint8Array,
): Pick<Fragment, "timestampMs" | "idHigh" | "idLow"> | undefined {
  if (field.length !== fragmentFieldBytes && field.length !== valuesFieldBytes) return undefined;
  return { timestampMs: instantAt(field, 0), idHigh: wordAt(field, 8), idLow: wordAt(field, 12) };
}

/** The field that has the bytes of a series list. @param seriesListId - in Latin-1 */
export function seriesListField(seriesListId: string): Buffer {
  return Buffer.from(`s${seriesListId}`, "latin1");
}

/** Whether a field has the values of a fragment alone. */
export function hasValuesAlone(field: Uint8Array): boolean {
  return field.length === valuesFieldBytes;
}

/** The series list of a fragment stored by its values alone, in Latin-1. */
export function seriesListIdOf(field: Uint8Array): string {
  return idAt(field, seriesListStart);
}

/** Returns eight bytes as Latin-1. It is several times as fast as a Buffer for them. */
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
