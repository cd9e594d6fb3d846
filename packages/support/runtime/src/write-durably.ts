import { renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectorySync } from "@mon/base/node";

/** Creates or replaces a small file atomically. The file survives a power cut once this returns. */
export function writeDurably(path: string, text: string): void {
  const next = `${path}.next`;
  writeFileSync(next, text, { flush: true });
  renameSync(next, path);
  syncDirectoryOf(path);
}

/** Syncs a file's directory, so that the file's creation, renaming or removal survives a power cut. */
export function syncDirectoryOf(path: string): void {
  syncDirectorySync(dirname(path));
}
