import { renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectorySync } from "@mon/base/node";

/** Writes a small file, all of it or nothing; it outlives a power cut when this returns. Replaces one of the same name. */
export function writeDurably(path: string, text: string): void {
  const next = `${path}.next`;
  writeFileSync(next, text, { flush: true });
  renameSync(next, path);
  syncDirectoryOf(path);
}

/** Makes what has become of a file's name outlive a power cut. */
export function syncDirectoryOf(path: string): void {
  syncDirectorySync(dirname(path));
}
