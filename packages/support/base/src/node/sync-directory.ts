import { closeSync, fsyncSync, openSync } from "node:fs";
import { open } from "node:fs/promises";

/** Makes the entries of a directory durable: files that were created, renamed or removed in it stay so after a power cut. */
export async function syncDirectory(path: string): Promise<void> {
  if (!canSyncDirectories()) return;
  const handle = await open(path, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** The blocking form of {@link syncDirectory}. */
export function syncDirectorySync(path: string): void {
  if (!canSyncDirectories()) return;
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function canSyncDirectories(): boolean {
  return process.platform !== "win32";
}
