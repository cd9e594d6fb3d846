import { existsSync } from "node:fs";
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { LevelStorage, type LevelStorageOptions } from "../src/index.ts";

/** A tmpfs if there is one, for tests that open many stores and do not need a real disk. */
const memory = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();

/** Creates a directory that is removed when the test ends. */
export async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(memory, "mon-raft-level-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Storage over a directory; closed with the test. */
export function storageAt(directory: string, options: LevelStorageOptions = {}): LevelStorage {
  const storage = new LevelStorage({ directory, options });
  onTestFinished(() => storage.close());
  return storage;
}

/**
 * Simulates a kill or power loss by copying the files without closing anything. LevelDB may keep working meanwhile, so the
 * copy is repeated if files appeared or disappeared during it.
 */
export async function copyOf(directory: string): Promise<string> {
  for (;;) {
    const copy = join(await temporaryDirectory(), "copy");
    const before = await filesOf(directory, /./);
    const isWhole = await cp(directory, copy, { recursive: true }).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code === "ENOENT") return false;
        throw error;
      },
    );
    if (isWhole && String(await filesOf(directory, /./)) === String(before)) return copy;
  }
}

/** The files of a directory and of those in it, by a pattern of their paths. */
export async function filesOf(directory: string, pattern: RegExp): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => pattern.test(path.slice(directory.length)))
    .sort();
}

/** Flips one bit of a file. */
export async function flip(path: string, at: number, bit = 0x10): Promise<void> {
  const bytes = await readFile(path);
  bytes[at]! ^= bit;
  await writeFile(path, bytes);
}
