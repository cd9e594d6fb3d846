import { randomUUID } from "node:crypto";
import { StoreError } from "@mon/store";
import { singleKey, space } from "./key.ts";
import { jsonOfPayload, jsonPayload, unseal } from "./record.ts";

/** The format that is written. It keeps samples in segments. Format 2 kept them in chunks in LevelDB, and is converted when it is opened. */
export const formatVersion = 3;
const oldestFormatVersion = 2;

/** The format and id of a directory. */
export interface Version {
  readonly format: number;
  /** Identifies this directory's content; an emptied directory gets a new one. */
  readonly storeId: string;
}

/** The key of the {@link Version} record, the same in every format. */
export const versionKey: Uint8Array = singleKey(space.version);

/** The version of a new directory. */
export function newVersion(): Version {
  return { format: formatVersion, storeId: randomUUID() };
}

/** The record of a directory's version. */
export function encodeVersion({ format, storeId }: Version): Uint8Array {
  return jsonPayload({ format, storeId } satisfies Version);
}

/**
 * Reads a version record; undefined when it does not pass its checksum.
 *
 * @throws {StoreError} STORE_VERSION_UNKNOWN
 */
export function decodeVersion(value: Uint8Array, directory: string): Version | undefined {
  const payload = unseal(versionKey, value);
  if (payload === undefined) return undefined;
  const version = jsonOfPayload<Version>(payload);
  if (version.format >= oldestFormatVersion && version.format <= formatVersion) return version;
  const remedy =
    version.format > formatVersion
      ? "a newer version of mon wrote it: open it with that version"
      : "it is older than the first release: open it once with mon 0.1.0, which converts it";
  throw new StoreError("STORE_VERSION_UNKNOWN", `${directory} has format ${version.format}; ${remedy}`);
}
