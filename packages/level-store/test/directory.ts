import { existsSync } from "node:fs";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { onTestFinished } from "vitest";
import { filesOf } from "../src/database/level-database.ts";
import { ChunkMaker, LevelStore, type LevelStoreDeps } from "../src/index.ts";
import { keepsChunks } from "./unconverted-chunks.ts";

/** A memory file system, if there is one, for tests that open many stores and do not depend on a real disk. */
const memory = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();

/** Creates a directory that is removed when the test ends. */
export async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(memory, "mon-level-store-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** A timestamp to count from: 2026-01-01T00:00:00Z. */
export const t0 = 1_767_225_600_000;

/** All stores of a test file share the worker threads: starting them takes longer than most tests. */
const maker = new ChunkMaker();

/**
 * Opens a store over a directory; closed with the test.
 *
 * @param isKeepingChunks - while it returns true, flushes write chunks, which are not converted
 */
export async function openStore(
  directory: string,
  deps: Partial<LevelStoreDeps> = {},
  isKeepingChunks?: () => boolean,
): Promise<LevelStore> {
  if (isKeepingChunks === undefined) keepsChunks.delete(directory);
  else keepsChunks.set(directory, isKeepingChunks);
  const store = new LevelStore({ now: () => t0, maker, ...deps, directory });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

/**
 * With these options, each series with a label `instance` retires as soon as it is flushed, unless it is ahead of the clock.
 * Every segment has a label index.
 */
export const retireAtOnce = {
  retireStaleMs: 0,
  retireSilentMs: 0,
  retireSeriesMin: 1,
  unindexedShapesMax: 0,
} as const;

/** Opens a store that keeps its samples in chunks. */
export function openChunkStore(directory: string, deps: Partial<LevelStoreDeps> = {}): Promise<LevelStore> {
  return openStore(directory, deps, () => true);
}

/**
 * Copies the files of an open store, to simulate a kill or power cut. The store may write meanwhile, so the high-water marks
 * are copied first: they must not be ahead of the rest. A copy that overlaps a merge, or a compaction of LevelDB, is repeated.
 */
export async function copyOf(directory: string): Promise<string> {
  for (;;) {
    const before = await describeDataFiles(directory);
    const copying = copyFiles(directory);
    await copying.catch(() => {});
    if ((await describeDataFiles(directory)) === before) return await copying;
  }
}

/** Describes the files that merges and compactions add, fill or remove. LevelDB's logs may grow during a copy. */
async function describeDataFiles(directory: string): Promise<string> {
  const files = (await filesOf(directory)).filter(({ name }) => /\.(seg|ldb|log)$|MANIFEST/.test(name));
  return files.map(({ name, bytes }) => (name.endsWith(".log") ? name : `${name} ${bytes}`)).join();
}

async function copyFiles(directory: string): Promise<string> {
  const copy = join(await temporaryDirectory(), "copy");
  const isNote = (file: string): boolean => basename(file) === "HIGHWATER";
  await cp(directory, copy, { recursive: true, filter: (file) => file === directory || isNote(file) });
  await cp(directory, copy, { recursive: true, filter: (file) => !isNote(file) });
  return copy;
}

/** Moves everything from the journal to segments or chunks, and changes nothing else. */
export async function flushAll(store: LevelStore): Promise<void> {
  let firstMs = Number.POSITIVE_INFINITY;
  for (const { hostId } of await store.hosts({ limit: 1_000 })) {
    const slices = store.read({ hostId, startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY });
    for await (const { columns } of slices) {
      for (const { timestampsMs } of columns) firstMs = Math.min(firstMs, timestampsMs[0]!);
      if (columns.length > 0) break;
    }
  }
  // A trim first flushes anything older than its cutoff, and no block ends this early, so nothing is removed.
  await store.trim(firstMs + 1);
}
