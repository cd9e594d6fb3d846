import { LevelDbError } from "./errors.ts";
import type { LevelDbFiles } from "./files.ts";

/**
 * Returns the name of the active MANIFEST from the file CURRENT; undefined if CURRENT is missing and `mayBeNew` is set.
 *
 * @param mayBeNew - whether CURRENT may be missing
 * @throws {LevelDbError} LEVELDB_DAMAGED if CURRENT is missing or does not name an existing file
 */
export async function currentManifest(
  files: LevelDbFiles,
  names: readonly string[],
  mayBeNew: boolean,
): Promise<string | undefined> {
  const current = names.includes("CURRENT") ? (await files.readFile("CURRENT")).toString("latin1") : "";
  if (current === "") {
    if (mayBeNew) return undefined;
    throw new LevelDbError(files.path, "CURRENT is missing");
  }
  const name = /^(MANIFEST-\d+)\n$/.exec(current)?.[1];
  if (name !== undefined && names.includes(name)) return name;
  throw new LevelDbError(
    `${files.path}/CURRENT`,
    `it names ${JSON.stringify(current)}, which does not exist`,
  );
}
