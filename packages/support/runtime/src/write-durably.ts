import { renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { replaceFile, syncDirectorySync } from "@mon/base/node";

/** Creates or replaces a small file atomically. It is the blocking form of {@link replaceFile}, which is safer if the disk hangs. */
export function writeDurably(path: string, text: string): void {
  const next = `${path}.next`;
  writeFileSync(next, text, { flush: true, mode: 0o600 });
  renameSync(next, path);
  syncDirectoryOf(path);
}

/** Returns a function that calls {@link replaceFile}. Its calls may overlap, and take effect in order. */
export function durableWriter(path: string): (text: string) => Promise<void> {
  let previous: Promise<void> = Promise.resolve();
  return (text) => {
    const written = previous.then(() => replaceFile(path, text));
    previous = written.catch(() => {});
    return written;
  };
}

/** Syncs a file's directory, so that the file's creation, renaming or removal survives a power cut. */
export function syncDirectoryOf(path: string): void {
  syncDirectorySync(dirname(path));
}
