import { renameSync, writeFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory, syncDirectorySync } from "@mon/base/node";

/** Creates or replaces a small file atomically. The file survives a power cut once this returns. */
export function writeDurably(path: string, text: string): void {
  const next = `${path}.next`;
  writeFileSync(next, text, { flush: true });
  renameSync(next, path);
  syncDirectoryOf(path);
}

/**
 * Returns a function that works like {@link writeDurably}, but off the main thread, which a hung disk would otherwise stop. Use it for
 * periodic writes. The calls take effect in order.
 */
export function durableWriter(path: string): (text: string) => Promise<void> {
  const next = `${path}.pending`;
  let previous: Promise<void> = Promise.resolve();
  return (text) => {
    const written = previous.then(async () => {
      await writeFile(next, text, { flush: true });
      await rename(next, path);
      await syncDirectory(dirname(path));
    });
    previous = written.catch(() => {});
    return written;
  };
}

/** Syncs a file's directory, so that the file's creation, renaming or removal survives a power cut. */
export function syncDirectoryOf(path: string): void {
  syncDirectorySync(dirname(path));
}
