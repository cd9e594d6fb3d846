import { closeSync, openSync, readSync } from "node:fs";
import { open } from "node:fs/promises";
import { isMainThread } from "node:worker_threads";

export interface ReadableFile extends AsyncDisposable {
  read(bytes: Uint8Array, offset: number, length: number, position: number): Promise<{ bytesRead: number }>;
}

/**
 * Opens a file for reading. A worker thread reads synchronously. It would otherwise use Node's thread pool, which all threads share, and
 * delay the journal's syncs.
 */
export async function openFile(path: string): Promise<ReadableFile> {
  if (isMainThread) return await open(path, "r");
  const descriptor = openSync(path, "r");
  return {
    read: async (bytes, offset, length, position) => ({
      bytesRead: readSync(descriptor, bytes, offset, length, position),
    }),
    [Symbol.asyncDispose]: async () => closeSync(descriptor),
  };
}
