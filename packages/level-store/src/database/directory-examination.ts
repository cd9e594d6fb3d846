import { constants } from "node:fs";
import { copyFile, mkdir, open } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile, syncDirectory } from "@mon/base/node";
import { levelFiles } from "@mon/level-directory/internal";
import {
  currentManifest,
  encodeManifest,
  fileName,
  LevelDbError,
  type LevelDbFiles,
  type Manifest,
  manifestOf,
  remainsOf,
  type TableEntry,
  tableName,
} from "@mon/leveldb-check/internal";
import { StoreError } from "@mon/store";
import { Level } from "level";
import { examineTable, isOfChunks, type TableReport } from "./table-examination.ts";
import type { TableLosses } from "./table-losses.ts";

export interface DirectoryExaminationDeps {
  readonly directory: string;
  readonly losses: TableLosses;
  /** The number of chunk bytes to verify now, in addition to everything that opening reads. */
  readonly checkBytes: number;
  /** The numbers of tables in which damage was seen. They are verified completely. */
  readonly suspects: ReadonlySet<number>;
}

/** In Node, `level` is classic-level, but its types omit this function. */
const leveldb = Level as unknown as { repair(directory: string): Promise<void> };

/** Tables that are examined at once. */
const tablesAtOnce = 8;

/**
 * Verifies a LevelDB directory before it is opened, and removes damaged blocks from use. LevelDB itself would return flipped
 * bits as data, copy them with valid checksums during a compaction, or abort the process. For a damaged table, the loss is
 * recorded and the file is preserved first. Then a copy without the damaged blocks is written, and a new manifest that lists
 * the copy replaces the old one atomically.
 *
 * It verifies CURRENT, MANIFEST, the footer, index and filter of every table, and all entries except chunks. Of the chunks it
 * verifies `openCheckBytes`, starting with the newest tables. Losses in LevelDB's log are detected by the sequence records.
 *
 * @returns what was repaired, as text
 * @throws {StoreError} STORE_CORRUPT if a table is missing, because the operator may still be able to put it back
 */
export async function examineDirectory(deps: DirectoryExaminationDeps): Promise<readonly string[]> {
  const { directory } = deps;
  const files = levelFiles(directory);
  const names = await files.names();
  if (!names.some((name) => /^CURRENT$|^MANIFEST-|\.(ldb|sst)$/.test(name))) return [];
  const unreadable: string[] = [];
  const manifest = await soundManifest(files, names, unreadable);
  const damaged: TableReport[] = [];
  for await (const report of examineTables(files, manifest, deps)) if (!report.isSound) damaged.push(report);
  if (damaged.length === 0) return unreadable;
  for (const { name, losses } of damaged) await deps.losses.add(name, losses);
  await replaceTables(directory, manifest, damaged);
  return unreadable;
}

/** Reads the current manifest. If it or CURRENT is damaged, this recovers a manifest from the other files. */
async function soundManifest(
  files: LevelDbFiles,
  names: readonly string[],
  unreadable: string[],
): Promise<Manifest> {
  const read = async (name: string): Promise<Manifest> =>
    manifestOf(await files.readFile(name), join(files.path, name));
  let damage: LevelDbError;
  try {
    return await read((await currentManifest(files, names, false))!);
  } catch (error) {
    if (!(error instanceof LevelDbError)) throw error;
    damage = error;
  }
  const candidates = names.filter((name) => /^MANIFEST-\d+$/.test(name));
  const [only] = candidates;
  if (candidates.length === 1 && only !== undefined && !damage.path.endsWith(only)) {
    const manifest = await read(only).catch(() => undefined);
    if (manifest !== undefined) {
      await replaceFile(join(files.path, "CURRENT"), Buffer.from(`${only}\n`), { mode: 0o666 });
      unreadable.push(`${damage.message}; CURRENT now names ${only}, the only manifest`);
      return manifest;
    }
  }
  return await rebuiltManifest(files, names, damage, unreadable);
}

/**
 * Rebuilds the manifest from the tables and the log with LevelDB's repair. The repair cannot notice a missing table, so the
 * sequence records have to. Entries keep their sequence numbers. Obsolete tables that were not deleted yet can bring back only
 * duplicates, which reads fold.
 */
async function rebuiltManifest(
  files: LevelDbFiles,
  names: readonly string[],
  damage: LevelDbError,
  unreadable: string[],
): Promise<Manifest> {
  await keep(
    files.path,
    names.filter((name) => /^CURRENT$|^MANIFEST-\d+$/.test(name)),
  );
  await assertReadable(files, names);
  await leveldb.repair(files.path);
  unreadable.push(`${damage.message}; it was rebuilt from the tables that there are`);
  const name = await currentManifest(files, await files.names(), false);
  return manifestOf(await files.readFile(name!), join(files.path, name!));
}

/** Verifies all tables before a repair, which reads them and could abort the process on a damaged one. */
async function assertReadable(files: LevelDbFiles, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const number = /^(\d+)\.(ldb|sst)$/.exec(name)?.[1];
    if (number === undefined) continue;
    const file = await files.open(name);
    const { bytes } = file;
    await file.close();
    const none = new Uint8Array(8);
    const table = { level: 0, number: Number(number), bytes, smallest: none, largest: none };
    const { isSound, losses } = await examineTable(files, table, name, () => true);
    if (isSound) continue;
    throw new StoreError(
      "STORE_CORRUPT",
      `${files.path}: the manifest cannot be rebuilt: ${losses[0]!.what}`,
    );
  }
}

/** Copies files into the folder `damaged`. */
async function keep(directory: string, names: readonly string[]): Promise<void> {
  await mkdir(join(directory, "damaged"), { recursive: true });
  for (const name of names) {
    await copyFile(join(directory, name), join(directory, "damaged", name), constants.COPYFILE_FICLONE);
  }
}

/** Examines the tables in use, the newest first. */
async function* examineTables(
  files: LevelDbFiles,
  manifest: Manifest,
  { checkBytes, suspects }: DirectoryExaminationDeps,
): AsyncGenerator<TableReport> {
  const names = await files.names();
  const tables = [...manifest.tables.values()].sort((a, b) => b.number - a.number);
  let bytesLeft = checkBytes;
  for (let begin = 0; begin < tables.length; begin += tablesAtOnce) {
    yield* await Promise.all(
      tables.slice(begin, begin + tablesAtOnce).map((table) => {
        const name = tableName(table.number, names);
        if (name === undefined) {
          const missing = fileName(table.number, "ldb");
          throw new StoreError(
            "STORE_CORRUPT",
            `${files.path}: the table ${missing} is missing: put it back, or restore a backup`,
          );
        }
        return examineTable(files, table, name, (span, bytes) => {
          if (!isOfChunks(span) || suspects.has(table.number)) return true;
          bytesLeft -= bytes;
          return bytesLeft >= 0;
        });
      }),
    );
  }
}

/** Writes copies of tables without their damaged blocks, and then a manifest that lists the copies instead. */
async function replaceTables(
  directory: string,
  manifest: Manifest,
  damaged: readonly TableReport[],
): Promise<void> {
  const tables = new Map(manifest.tables);
  let number = manifest.nextFileNumber;
  for (const report of damaged) {
    tables.delete(report.table.number);
    if (report.kept.length > 0) tables.set(number, await writeRemains(directory, report, number));
    number++;
  }
  const manifestName = `MANIFEST-${String(number).padStart(6, "0")}`;
  await replaceFile(
    join(directory, manifestName),
    encodeManifest({ ...manifest, tables, nextFileNumber: number + 1 }),
    { mode: 0o666 },
  );
  // LevelDB deletes the tables and the manifest that are not in use any more when it opens.
  await replaceFile(join(directory, "CURRENT"), Buffer.from(`${manifestName}\n`), { mode: 0o666 });
}

async function writeRemains(
  directory: string,
  { table, name, kept }: TableReport,
  number: number,
): Promise<TableEntry> {
  const { keptBytes, end } = remainsOf(kept);
  const path = join(directory, fileName(number, "ldb"));
  await copyFile(join(directory, name), path, constants.COPYFILE_FICLONE);
  const file = await open(path, "r+");
  try {
    await file.truncate(keptBytes);
    await file.write(end, 0, end.length, keptBytes);
    await file.sync();
  } finally {
    await file.close();
  }
  await syncDirectory(directory);
  return { ...table, number, bytes: keptBytes + end.length };
}
