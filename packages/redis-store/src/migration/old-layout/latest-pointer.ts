import { instantAt, readFragmentField } from "./fragment-field.ts";

/**
 * Points to the newest fragment that one writer has stored for a series list in an open block. The pointer is stored in the hash
 * of the block's first bucket, so that with one-hour buckets a single command writes both a report and its pointer.
 */
export interface LatestPointer {
  readonly timestampMs: number;
  /** The field name of the fragment in its bucket's hash. */
  readonly field: Uint8Array;
  readonly bucketStartMs: number;
}

/** The size of the bucket start, which follows the fragment's field name in a stored pointer. */
const pointerStartBytes = 8;

/** Parses a stored pointer. Returns undefined if the value is malformed. */
export function readPointer(value: Uint8Array): LatestPointer | undefined {
  const fieldBytes = value.length - pointerStartBytes;
  const field = value.subarray(0, Math.max(fieldBytes, 0));
  const name = readFragmentField(field);
  if (name === undefined) return undefined;
  return { timestampMs: name.timestampMs, field, bucketStartMs: instantAt(value, fieldBytes) };
}

const pointerLetter = Buffer.from("t");

/** Returns a pointer's field name, given the field in the host's hash that refers to it (`o`, series list id, pointer name). */
export function pointerFieldOf(hostField: Uint8Array): Buffer {
  return Buffer.concat([pointerLetter, hostField.subarray(9)]);
}
