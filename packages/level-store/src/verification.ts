import { levelFiles } from "@mon/level-directory";
import {
  currentManifest,
  LevelDbError,
  type LevelDbFiles,
  manifestOf,
  type TableEntry,
  tableName,
} from "@mon/leveldb-check";
import { storedChunk } from "./chunks/stored-chunk.ts";
import type { Contents } from "./contents.ts";
import { describeLoss } from "./database/damage.ts";
import { endOfSpace, singleKey, space } from "./database/key.ts";
import { examineTable, type TableReport } from "./database/table-examination.ts";
import { freeOwn } from "./memory.ts";
import { rangeOfWindow } from "./segments/format.ts";
import { scrub } from "./segments/scrub.ts";

/** What a verification found. */
export interface Verification {
  readonly bytes: number;
  readonly damage: readonly string[];
}

/** What a verification needs. */
export interface VerificationDeps {
  readonly contents: Contents;
  /** Called with the number of each damaged table, once what it may have held is noted. */
  readonly onSuspect: (number: number) => void;
  /** Called with the number of bytes read; waits as long as they may take. Rejects to end the verification. */
  readonly pace: (bytes: number) => Promise<void>;
}

/**
 * Verifies LevelDB while it is in use: the checksums of its tables, which never change once written, and then the checksum of
 * each chunk. That one is kept by compactions, so it also shows a chunk that LevelDB has copied from a damaged table. What a
 * damaged table may have held is noted, and named by reads, before this resolves.
 */
export async function verifyContents({ contents, onSuspect, pace }: VerificationDeps): Promise<Verification> {
  const { database } = contents;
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
  // LevelDB had better not read them.
  if (!isSound) return { bytes, damage };
  for await (const size of chunkSizes(contents, noteUnreadable)) {
    bytes += size;
    await pace(size);
  }
  for (const segment of contents.segments.all) {
    // One at a time, so that a slow verification keeps few merged files on the disk.
    using pinned = contents.segments.pin(rangeOfWindow(segment.info));
    if (!pinned.segments.includes(segment)) continue;
    const found = await scrub(segment, async (size) => {
      bytes += size;
      await pace(size);
    });
    if (found !== undefined) noteUnreadable(found);
  }
  if (damage.length === 0) await database.verified();
  return { bytes, damage };
}

/** LevelDB adds to its manifest meanwhile; an end that is not whole is not yet in force. */
async function tablesInUse(
  files: LevelDbFiles,
  noteUnreadable: (reason: string) => void,
): Promise<TableEntry[]> {
  try {
    const name = await currentManifest(files, await files.names(), false);
    return [...manifestOf(await files.readFile(name!), `${files.path}/${name}`).tables.values()];
  } catch (error) {
    if (!(error instanceof LevelDbError)) throw error;
    // It was read when the directory was opened, and will not be until it is reopened.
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

/** Chunks that are verified of one snapshot, in bytes: seconds of it, so that it holds on to little that is compacted. */
const snapshotBytes = 16 * 1024 * 1024;
/** Chunks between two waits, in bytes. */
const stepBytes = 256 * 1024;

/** Verifies chunks, a few bytes of them in a turn. */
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
