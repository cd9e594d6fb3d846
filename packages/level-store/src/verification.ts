import { levelFiles } from "@mon/level-directory/internal";
import {
  currentManifest,
  LevelDbError,
  type LevelDbFiles,
  manifestOf,
  type TableEntry,
  tableName,
} from "@mon/leveldb-check/internal";
import type { VerifyResult } from "@mon/store/internal";
import type { Contents } from "@mon/store-engine/internal";
import {
  describeLoss,
  endOfSpace,
  freeOwn,
  singleKey,
  space,
  storedChunk,
  verifySegments,
} from "@mon/store-engine/internal";
import type { LevelDatabase } from "./database/level-database.ts";
import { examineTable, type TableReport } from "./database/table-examination.ts";

export interface VerificationDeps {
  readonly contents: Contents;
  readonly database: LevelDatabase;
  /** Called with the number of each damaged table, after its losses were recorded. */
  readonly onSuspect: (number: number) => void;
  /** Called with the number of bytes read. It waits to limit the rate, or rejects to end the verification. */
  readonly pace: (bytes: number) => Promise<void>;
}

/**
 * Verifies an open store: the checksums of LevelDB's tables, which are immutable, then those of the chunks, and then the
 * segments. A chunk's checksum survives compactions, so it also reveals a chunk that LevelDB has copied from a damaged table.
 * The losses of a damaged table are recorded, and reported by reads, before this resolves.
 */
export async function verifyContents({
  contents,
  database,
  onSuspect,
  pace,
}: VerificationDeps): Promise<VerifyResult> {
  let bytes = 0;
  const files = levelFiles(database.directory, async (size) => {
    bytes += size;
    await pace(size);
  });
  const damage: string[] = [];
  const noteUnreadable = (reason: string): void => {
    contents.noteUnreadable(reason);
    damage.push(reason);
  };
  let isSound = true;
  for (const table of await tablesInUse(files, noteUnreadable)) {
    const report = await examineIfThere(files, table);
    if (report === undefined || report.isSound) continue;
    await database.tableLosses.add(report.name, report.losses);
    damage.push(...report.losses.map(describeLoss));
    onSuspect(table.number);
    isSound = false;
  }
  // Stop here, because reading a damaged table through LevelDB could abort the process.
  if (!isSound) return { bytes, damage };
  for await (const size of chunkSizes(contents, noteUnreadable)) {
    bytes += size;
    await pace(size);
  }
  const ofSegments = await verifySegments(contents, pace);
  bytes += ofSegments.bytes;
  damage.push(...ofSegments.damage);
  if (damage.length === 0) await database.verified();
  return { bytes, damage };
}

/** Reads the live tables from the manifest. LevelDB may be appending to it, so an incomplete last record is ignored. */
async function tablesInUse(
  files: LevelDbFiles,
  noteUnreadable: (reason: string) => void,
): Promise<TableEntry[]> {
  try {
    const name = await currentManifest(files, await files.names(), false);
    return [...manifestOf(await files.readFile(name!), `${files.path}/${name}`).tables.values()];
  } catch (error) {
    if (!(error instanceof LevelDbError)) throw error;
    // LevelDB reads the manifest only on opening, so the damage does no harm until the directory is reopened.
    noteUnreadable(error.message);
    return [];
  }
}

/** @returns undefined when LevelDB has compacted it away */
async function examineIfThere(files: LevelDbFiles, table: TableEntry): Promise<TableReport | undefined> {
  const name = tableName(table.number, await files.names());
  if (name === undefined) return undefined;
  try {
    return await examineTable(files, table, name, () => true);
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
    throw error;
  }
}

/** The chunk bytes that one iterator verifies. That takes seconds, so its snapshot retains little compacted data. */
const snapshotBytes = 16 * 1024 * 1024;
/** The chunk bytes between two calls of `pace`. */
const stepBytes = 256 * 1024;

/** Verifies all chunks in small steps, and yields the size of each step. */
async function* chunkSizes(
  { database }: Contents,
  noteUnreadable: (reason: string) => void,
): AsyncGenerator<number> {
  let gte: Uint8Array | undefined = singleKey(space.chunk);
  while (gte !== undefined) {
    let last: Uint8Array | undefined;
    let size = 0;
    let ofSnapshot = 0;
    const range = { gte, lt: endOfSpace(space.chunk) };
    for await (const entries of database.scan(range, {
      fillCache: false,
      onDamage: noteUnreadable,
      page: "short",
    })) {
      for (const [key, value] of entries) {
        storedChunk(key, value, noteUnreadable);
        size += key.length + value.length;
        last = key;
        freeOwn(value);
      }
      if (size < stepBytes) continue;
      yield size;
      ofSnapshot += size;
      size = 0;
      if (ofSnapshot >= snapshotBytes) break;
    }
    if (size > 0) yield size;
    gte = ofSnapshot < snapshotBytes || last === undefined ? undefined : Uint8Array.of(...last, 0);
  }
}
