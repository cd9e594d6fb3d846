import { randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { StoreError } from "@mon/store";
import { viewOf } from "../database/key.ts";

/**
 * The newest journal format. Version 1 stored every fragment whole, version 2 added values-only entries, version 3 references to
 * series definitions, version 4 short definitions, and version 5 columns.
 */
export const journalVersion = 5;

/** The size of the file header. It has two copies, so that one flipped byte does not lose the whole file. */
export const fileHeadBytes = 1024;
const copyOffsets = [0, 512] as const;
const copyBytes = 48;
const magic = 0x464a_4f4d;

/** The header of a journal file. */
export interface FileHead {
  readonly version: number;
  /** Increases with each use of any file, and so gives the order of the files. */
  readonly ordinal: number;
  /** The sequence of the file's first record. It invalidates records with this or a higher sequence in earlier files. */
  readonly firstSequence: number;
  /**
   * Random bytes that are part of every checksum, and change with each use of the file. Leftovers of an earlier use therefore
   * fail their checksums, and so does a report whose content imitates a record.
   */
  readonly salt: Uint8Array;
  readonly createdMs: number;
}

/** Creates the header for a new use of a file. */
export function newFileHead(
  version: number,
  ordinal: number,
  firstSequence: number,
  createdMs: number,
): FileHead {
  return { version, ordinal, firstSequence, salt: randomBytes(8), createdMs };
}

/** Returns the initial value for the checksums of a file's records. */
export function seedOf({ salt }: FileHead): number {
  return crc32(salt);
}

/** Writes both copies of a header at the start of `bytes`. */
export function putFileHead(bytes: Uint8Array, head: FileHead): void {
  bytes.fill(0, 0, fileHeadBytes);
  const view = viewOf(bytes);
  for (const at of copyOffsets) {
    view.setUint32(at, magic, true);
    view.setUint32(at + 8, head.version, true);
    view.setFloat64(at + 16, head.firstSequence, true);
    view.setFloat64(at + 24, head.createdMs, true);
    bytes.set(head.salt, at + 32);
    view.setFloat64(at + 40, head.ordinal, true);
    view.setUint32(at + 4, crc32(bytes.subarray(at + 8, at + copyBytes)), true);
  }
}

/**
 * Parses the header of a file. Returns undefined if neither copy is readable.
 *
 * @throws {StoreError} STORE_VERSION_UNKNOWN
 */
export function fileHeadOf(bytes: Uint8Array, path: string): FileHead | undefined {
  const heads = copyOffsets.flatMap((at) => headCopyAt(bytes, at, path) ?? []);
  // After a power cut during the reuse of a file, one copy may still be from the previous use.
  return heads.sort((a, b) => b.ordinal - a.ordinal)[0];
}

function headCopyAt(bytes: Uint8Array, at: number, path: string): FileHead | undefined {
  if (bytes.length < at + copyBytes) return undefined;
  const view = viewOf(bytes);
  if (view.getUint32(at, true) !== magic) return undefined;
  if (view.getUint32(at + 4, true) !== crc32(bytes.subarray(at + 8, at + copyBytes))) return undefined;
  const version = view.getUint32(at + 8, true);
  if (version > journalVersion) {
    const remedy = "a newer version of mon wrote it: open it with that version";
    throw new StoreError("STORE_VERSION_UNKNOWN", `${path} has journal format ${version}; ${remedy}`);
  }
  return {
    version,
    firstSequence: view.getFloat64(at + 16, true),
    createdMs: view.getFloat64(at + 24, true),
    salt: bytes.slice(at + 32, at + 40),
    ordinal: view.getFloat64(at + 40, true),
  };
}
