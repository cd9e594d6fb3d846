import { instantAt, readFragmentField } from "./fragment-field.ts";

/**
 * Names the newest fragment of a series list in an open block, among those of one writer. It is stored in the hash of the block's
 * first bucket, so that a report and its pointer are one command where buckets are an hour long.
 */
export interface LatestPointer {
  readonly timestampMs: number;
  /** The fragment's, in its bucket. */
  readonly field: Uint8Array;
  readonly bucketStartMs: number;
}

/** Bytes of a pointer after the fragment's field: the start of its bucket. */
export const pointerStartBytes = 8;

/** @returns undefined when it is none of ours */
export function readPointer(value: Uint8Array): LatestPointer | undefined {
  const fieldBytes = value.length - pointerStartBytes;
  const field = value.subarray(0, Math.max(fieldBytes, 0));
  const name = readFragmentField(field);
  if (name === undefined) return undefined;
  return { timestampMs: name.timestampMs, field, bucketStartMs: instantAt(value, fieldBytes) };
}

const pointerLetter = Buffer.from("t");

/** Returns the field of a pointer, from the field of the host's hash that leads to it: a letter, the series list, the name. */
export function pointerFieldOf(hostField: Uint8Array): Buffer {
  return Buffer.concat([pointerLetter, hostField.subarray(9)]);
}
